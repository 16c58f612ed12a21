/**
 * Enables batching on one Go peer and one pinswarm peer in a cluster of four. Each batch reaches all pinsets at once,
 * and a graceful shutdown commits the pending batch.
 */
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { call, freshCid } from '../../bench/load/load.ts'
import { has, needs } from '../../prerequisites.ts'
import type { Member, MixedCluster } from '../members.ts'
import { pinnedAt, startMixed, wait } from '../members.ts'

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 })

describe.runIf(has('go'))(
  `batching in a mixed cluster${needs('go')}`,
  () => {
    let cluster: MixedCluster
    const size = 40
    const pinned = new Set<string>()

    beforeAll(async () => {
      const batching = (): NodeJS.ProcessEnv => ({
        CLUSTER_CRDT_BATCHING_MAXBATCHSIZE: String(size),
        CLUSTER_CRDT_BATCHING_MAXBATCHAGE: '1h'
      })
      // A pinswarm peer that has received no heads makes a Go peer write a dummy pin (see heads-requester.ts), which
      // would count toward a batch. Start the batching Go peer only once the others have received heads.
      const beforeStart = async (running: readonly Member[]): Promise<void> => {
        for (const member of running.slice(0, 1)) for (const cid of await pin(member, 1)) pinned.add(cid)
        await agree(running)
      }
      cluster = await startMixed([
        { name: 'go', side: 'go', ipfs: 'stand-in' },
        { name: 'ours', side: 'ours', ipfs: 'stand-in' },
        { name: 'our batching', side: 'ours', ipfs: 'stand-in', env: batching },
        { name: 'go batching', side: 'go', ipfs: 'stand-in', env: batching, beforeStart }
      ])
      await agree()
      return async () => {
        await cluster.close()
      }
    })

    const pin = async (member: Member, count: number): Promise<string[]> => {
      const cids = Array.from({ length: count }, freshCid)
      await Promise.all(cids.map(async (cid) => {
        expect((await call(member.base, 'POST', `/pins/${cid}`)).status).toBe(200)
      }))
      return cids
    }
    const agree = async (members = cluster.members): Promise<void> => {
      await vi.waitFor(async () => {
        for (const member of members) {
          expect(await pinnedAt(member), member.name).toEqual([...pinned].toSorted())
        }
      }, wait)
    }

    test.each(['go batching', 'our batching'])(
      '%s: no peer sees a batch until it is full, and then all peers see all of it',
      async (name) => {
        const member = cluster.member(name)
        const early = await pin(member, size - 1)
        await agree()
        for (const cid of [...early, ...await pin(member, 1)]) pinned.add(cid)
        await agree()
      }
    )

    test('all peers converge when batched and unbatched changes are made concurrently', async () => {
      const made = await Promise.all(cluster.members.map(async (member) => await pin(member, size)))
      for (const cid of made.flat()) pinned.add(cid)
      await agree()
      // Each of the two peers with batching enabled unpins one full batch of CIDs that another peer pinned.
      for (const [i, name] of ['go batching', 'our batching'].entries()) {
        for (const cid of made[1 - i] ?? []) {
          expect((await call(cluster.member(name).base, 'DELETE', `/pins/${cid}`)).status).toBe(200)
          pinned.delete(cid)
        }
      }
      await agree()
    })

    test.each(['go batching', 'our batching'])('%s: a graceful shutdown commits the pending batch', async (name) => {
      const member = cluster.member(name)
      const waiting = await pin(member, 7)
      expect(await pinnedAt(member)).toEqual([...pinned].toSorted())
      await member.stop()
      await member.start()
      for (const cid of waiting) pinned.add(cid)
      await agree()
    })
  }
)
