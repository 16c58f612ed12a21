import { expect, it, vi } from 'vitest'
import { testCid } from '../../../../contract/values.ts'
import { MemoryCluster } from './in-memory.ts'

it('a voter that catches up reports only the difference to its last state', async () => {
  const cluster = new MemoryCluster()
  const [leader, , voter] = await cluster.found(3)
  await leader.peer.pin(testCid(0), { name: 'first' })
  await vi.waitFor(() => expect(voter.hookCalls).toHaveLength(1))
  await voter.stop()
  await leader.peer.unpin(testCid(0))
  // Large pins put the changes into different batches.
  const cids = [1, 2, 3, 4, 5, 6].map((number) => testCid(number))
  for (const cid of cids) await leader.peer.pin(cid, { metadata: { filler: 'a'.repeat(60_000) } })
  await leader.peer.pin(testCid(0), { name: 'again' })
  for (const cid of cids) await leader.peer.unpin(cid)
  voter.hookCalls.length = 0
  await voter.start()
  await cluster.network.connectAll()
  await voter.peer.ready()
  await vi.waitFor(() => expect(voter.hookCalls).toEqual([`pinned ${testCid(0)} again`]))
})
