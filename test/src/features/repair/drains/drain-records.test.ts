import { expect, it } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { DrainRecords } from '../../../../../src/features/repair/drains/records.ts'
import { maxDrainRecords } from '../../../../../src/network/rpc/method-schemas.ts'
import { ManualClock, testPeer, testPeers } from '../../../../contract/values.ts'
import { seededRandom } from '../../../../doubles/random.ts'

const day = 86_400_000
const peer = testPeer(1)

async function open (clock = new ManualClock(), store = new MemoryStore()): Promise<DrainRecords> {
  const records = new DrainRecords({ store, clock, log: silentLogger.forComponent(''), onChange: () => {} })
  await records.load()
  return records
}
const summary = (records: DrainRecords): readonly string[] =>
  records.all().map((record) => `${record.peer.toString()} ${record.state} ${record.time}`).sort()

it('keeps its records across a restart, and starts without them if they are damaged', async () => {
  const [clock, store] = [new ManualClock(), new MemoryStore()]
  await (await open(clock, store)).set(peer, 'draining')
  expect([...(await open(clock, store)).draining]).toEqual([peer.toString()])
  await store.batch([{ type: 'put', key: '/drains', value: Uint8Array.of(0x91, 0xc1) }])
  expect((await open(clock, store)).all()).toEqual([])
})

it.each([0, 8e15, Number.MAX_SAFE_INTEGER])('cancels a drain whose time is %d', async (time) => {
  const [one, other] = [await open(), await open()]
  for (const records of [one, other]) await records.merge([{ peer, state: 'draining', time }])
  await one.set(peer, 'ended')
  await one.merge(other.all())
  await other.merge(one.all())
  expect([one.draining.size, other.draining.size]).toEqual([0, 0])
})

it('reaches the same records in any order, and ignores unknown states', async () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = seededRandom(seed)
    const pick = (count: number): number => Math.floor(random() * count)
    const all = Array.from({ length: 20 }, () => ({
      peer: testPeer(1 + pick(3)),
      state: ['draining', 'leaving', 'removed', 'ended', 'other'][pick(5)] ?? '',
      time: new ManualClock().now() + pick(4)
    }))
    const [one, other] = [await open(), await open()]
    await one.merge(all)
    for (const record of all.toReversed()) await other.merge([record])
    expect(summary(other), `seed ${seed}`).toEqual(summary(one))
    expect(summary(one).join()).not.toContain('other')
  }
})

it('deletes a cancelled drain after 30 days, and does not take it back from another server', async () => {
  const clock = new ManualClock()
  const records = await open(clock)
  await records.set(peer, 'ended')
  await records.set(testPeer(2), 'draining')
  const before = records.all()
  await clock.advance(29 * day)
  await records.prune()
  expect(records.all()).toHaveLength(2)
  await clock.advance(2 * day)
  await records.prune()
  await records.merge(before)
  expect(records.all().map(({ state }) => state)).toEqual(['draining'])
})

it('is bounded, and drops cancelled drains first', async () => {
  const clock = new ManualClock()
  const records = await open(clock)
  await records.merge(
    testPeers(maxDrainRecords).map((each, at) => ({
      peer: each,
      state: at === 5 ? 'ended' : 'draining',
      time: clock.now() - 1
    }))
  )
  await records.set(testPeer(5000), 'draining')
  expect(records.draining.size).toBe(maxDrainRecords)
  await expect(records.set(testPeer(5001), 'draining')).rejects.toThrow('which is the limit')
  expect(records.all()).toHaveLength(maxDrainRecords)
})
