/**
 * Tests a cluster of one Go 1.1.6 peer and one pinswarm peer. The tests run over both TCP and WebSocket, and the
 * pinswarm peer uses either kubo or Helia.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import type { GoPeer, Kubo } from '../programs.ts'
import { createGoPeer, createKubo, newSecret } from '../programs.ts'

const wait = { timeout: 60_000, interval: 250 }
const present = has('go', 'kubo')

interface Status {
  readonly cid: string
  readonly name: string
  readonly peer_map: Record<string, { readonly peername: string, readonly status: string }>
}
const parse = (text: string): Status => JSON.parse(text) as Status
const statuses = (status: Status): Record<string, string> =>
  Object.fromEntries(Object.values(status.peer_map).map((info) => [info.peername, info.status]))

describe.runIf(present).each(
  [
    { transport: 'tcp', ipfs: 'kubo' },
    { transport: 'ws', ipfs: 'kubo' },
    { transport: 'tcp', ipfs: 'helia' }
  ] as const
)(
  `a Go peer and a pinswarm peer connected over $transport, with pinswarm using $ipfs${needs('go', 'kubo')}`,
  ({ transport, ipfs }) => {
    const kubos: Kubo[] = []
    let go: GoPeer
    let ours: PeerProcess
    const pinswarmCtl = async (...args: string[]): Promise<string> => {
      const output = await ours.ctl(...args)
      expect(output.code, `${args.join(' ')}: ${output.stdout.toString()}${output.stderr}`).toBe(0)
      return output.stdout.toString()
    }
    const both = { pinned: { go: 'pinned', ours: 'pinned' }, unpinned: { go: 'unpinned', ours: 'unpinned' } }
    /** Waits until both the Go ctl and the pinswarm ctl report the expected per-peer status for the CID. */
    const expectStatus = async (cid: string, expected: Record<string, string>): Promise<void> => {
      await vi.waitFor(async () => {
        expect(statuses(parse(go.ctl('--enc', 'json', 'status', cid)))).toEqual(expected)
        expect(statuses(parse(await pinswarmCtl('--enc', 'json', 'status', cid)))).toEqual(expected)
      }, wait)
    }

    beforeAll(async () => {
      const secret = newSecret()
      for (let i = 0; i < (ipfs === 'kubo' ? 2 : 1); i++) kubos.push(await createKubo())
      for (const kubo of kubos) await kubo.start()
      go = await createGoPeer({ name: 'go', secret, kuboApiPort: kubos[0]?.apiPort ?? 0 })
      await go.start()
      ours = await createPeerProcess({
        name: 'ours',
        secret,
        ipfs: ipfs === 'kubo' ? kubos[1]?.apiPort ?? 0 : 'helia',
        env: { IPFS_CLUSTER_LOG_LEVEL: 'debug' }
      })
      await ours.start(['--bootstrap', go.addresses[transport]])
    }, 120_000)

    afterAll(async () => {
      await ours.stop()
      await go.stop()
      for (const kubo of kubos) await kubo.stop()
      for (const each of [ours, go, ...kubos]) await each.remove()
    }, 60_000)

    test('both ctl programs list both peers', async () => {
      await vi.waitFor(async () => {
        for (const listing of [go.ctl('peers', 'ls'), await pinswarmCtl('peers', 'ls')]) {
          expect(listing.match(/ \| (go|ours) \| Sees 1 other peers/g)?.toSorted()).toHaveLength(2)
          expect(listing).not.toContain('ERROR')
        }
      }, wait)
    })

    test('content added on either peer is pinned on both, and an unpin on the other peer removes it', async () => {
      for (const side of ['go', 'ours'] as const) {
        const file = join(ours.folder, `${side}.txt`)
        await writeFile(file, `added by ${side} over ${transport} ${Math.random()}`)
        const cid = (side === 'go'
          ? go.ctl('add', '-Q', '--name', `from ${side}`, file)
          : await pinswarmCtl('add', '-Q', '--name', `from ${side}`, file)).trim()
        await expectStatus(cid, both.pinned)
        expect(parse(go.ctl('--enc', 'json', 'status', cid)).name).toBe(`from ${side}`)
        expect(go.ctl('pin', 'ls', cid)).toBe(await pinswarmCtl('pin', 'ls', cid))
        for (const kubo of kubos) expect(await kubo.call(`pin/ls?arg=${cid}&type=recursive`)).toContain(cid)
        expect((await ours.ctl('cat', cid)).stdout.toString()).toContain(`added by ${side}`)
        if (side === 'go') {
          await pinswarmCtl('pin', 'rm', '--no-status', cid)
        } else go.ctl('pin', 'rm', '--no-status', cid)
        await expectStatus(cid, both.unpinned)
      }
    })

    test('replicates pin options, metadata and updates, even if only one peer has the content', async () => {
      const file = join(ours.folder, 'options.txt')
      await writeFile(file, `options ${Math.random()}`)
      const cid = (await pinswarmCtl('add', '-Q', '--local', '--no-pin', file)).trim()
      await pinswarmCtl('pin', 'add', '--no-status', '--name', 'opts', '--metadata', 'k=v', '--expire-in', '2h', cid)
      await vi.waitFor(() => {
        const pin = JSON.parse(go.ctl('--enc', 'json', 'pin', 'ls', cid)) as {
          name: string,
          metadata: unknown,
          expire_at: string
        }
        expect(pin).toMatchObject({ name: 'opts', metadata: { k: 'v' } })
        expect(Date.parse(pin.expire_at)).toBeGreaterThan(Date.now())
      }, wait)
      go.ctl('pin', 'add', '--no-status', '--name', 'renamed', cid)
      await vi.waitFor(async () => {
        expect(JSON.parse(await pinswarmCtl('--enc', 'json', 'pin', 'ls', cid))).toMatchObject({
          name: 'renamed',
          metadata: {}
        })
      }, wait)
    })

    test('health graph, health metrics and recover work on both peers', async () => {
      for (const graph of [go.ctl('health', 'graph'), await pinswarmCtl('health', 'graph')]) {
        expect(graph.match(/^[CT]\d -> [CT]\d/gm)).toHaveLength(2)
      }
      await vi.waitFor(async () => {
        for (
          const metrics of [
            go.ctl('health', 'metrics', 'freespace'),
            await pinswarmCtl('health', 'metrics', 'freespace')
          ]
        ) expect(metrics.trim().split('\n')).toHaveLength(2)
      }, wait)
      go.ctl('recover')
      await pinswarmCtl('recover')
    })
  }
)
