/** A Go peer's kubo fetches pinned content that exists only in the embedded store of a pinswarm peer. */
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import type { Member, MixedCluster } from '../members.ts'
import { startMixed, statusOf, wait } from '../members.ts'
import type { Kubo } from '../programs.ts'

const both = { ours: 'pinned', go: 'pinned' }

describe.runIf(has('go', 'kubo'))(
  `content transfer from the embedded store to the kubo of a Go peer${needs('go', 'kubo')}`,
  () => {
    let cluster: MixedCluster
    let ours: Member
    let kubo: Kubo

    /** Adds files to the pinswarm peer only, without pinning them. */
    const addHere = async (count: number, size: number): Promise<string[]> => {
      const body = new FormData()
      for (let i = 0; i < count; i++) body.append('file', new Blob([randomBytes(size)]), `${i}`)
      const response = await fetch(`${ours.base}/add?local=true&no-pin=true&stream-channels=false`, {
        method: 'POST',
        body
      })
      return (await response.json() as Array<{ cid: string }>).map(({ cid }) => cid)
    }
    /** Pins the CID on both peers. */
    const pin = async (cid: string): Promise<void> => {
      const response = await fetch(`${ours.base}/pins/${cid}?replication-min=2&replication-max=2`, { method: 'POST' })
      expect(response.status, await response.text()).toBe(200)
    }
    const isPinned = async (cids: readonly string[]): Promise<void> => {
      await vi.waitFor(async () => {
        for (const cid of cids) expect(await statusOf(ours, cid)).toEqual(both)
      }, wait)
    }

    beforeAll(async () => {
      cluster = await startMixed([
        { name: 'go', side: 'go', ipfs: 'kubo' },
        { name: 'ours', side: 'ours', ipfs: 'helia' }
      ])
      ours = cluster.member('ours')
      const { kubo: behind } = cluster.member('go')
      if (behind === undefined) throw new Error('no kubo')
      kubo = behind
    }, wait.timeout)
    afterAll(async () => {
      await cluster.close()
    })

    test('transfers one pin, then fifty concurrent pins, over a single connection', async () => {
      const [first = ''] = await addHere(1, 3 * 2 ** 20)
      await vi.waitFor(async () => {
        await pin(first)
      }, wait)
      await isPinned([first])
      expect((await kubo.cat(first))?.length).toBe(3 * 2 ** 20)
      const many = await addHere(50, 300_000)
      await Promise.all(many.map(pin))
      await isPinned(many)
      expect((JSON.parse(await kubo.call('swarm/peers')) as { Peers: unknown[] }).Peers).toHaveLength(1)
    }, 2 * wait.timeout)

    test(
      'recovers a failed pin after kubo restarts, even if kubo announces only loopback addresses',
      async () => {
        await kubo.call('config?arg=Addresses.AppendAnnounce&arg=[]&json=true')
        await kubo.stop()
        const [cid = ''] = await addHere(1, 300_000)
        await pin(cid)
        await vi.waitFor(async () => {
          expect(await statusOf(ours, cid)).toEqual({ ours: 'pinned', go: 'pin_error' })
        }, wait)
        await kubo.start()
        await vi.waitFor(async () => {
          expect((JSON.parse(await kubo.call('swarm/peers')) as { Peers: unknown[] | null }).Peers).toHaveLength(1)
        }, wait)
        await ours.ctl('recover', cid)
        await isPinned([cid])
      },
      2 * wait.timeout
    )
  }
)
