import { expect, it, onTestFinished, vi } from 'vitest'
import { pinView } from '../../../../../src/pinset/reader/pin-view.ts'
import { testCid } from '../../../../contract/values.ts'
import { confirmedNames, MemoryCluster, put } from './in-memory.ts'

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

it('a new version of the view keeps the pending unpins, and the rebuild of a corrupt pinset drops them', async () => {
  const [member] = await new MemoryCluster().found(1)
  await put(member, 1, 2)
  const { pinset } = member.storage
  const [unpin, oldEntry] = ['/r/x/u/00000000000000001/key', '/r/x/old/entry']
  const restartWith = async (...keys: string[]): Promise<void> => {
    await member.stop()
    await pinset.batch(keys.map((key) => ({ type: 'put', key, value: new Uint8Array(0) })))
    await member.start()
    await member.peer.ready()
    expect(await confirmedNames(member)).toEqual(['1', '2'])
  }
  const { version } = pinView
  onTestFinished(() => void Object.assign(pinView, { version }))
  Object.assign(pinView, { version: version + 1 })
  await restartWith(unpin, oldEntry)
  expect([await pinset.has(unpin), await pinset.has(oldEntry)]).toEqual([true, false])
  await restartWith('/r/progress')
  expect(await pinset.has(unpin)).toBe(false)
})
