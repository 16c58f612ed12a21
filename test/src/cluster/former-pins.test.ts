/** Tests what happens to the pins of a peer's previous cluster ("former pins") after the peer joins a new cluster. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { silentLogger } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import type { FormerChoice } from '../../../src/cluster/former-pin-records.ts'
import { addFormerPins, chooseForFormer, formerPins } from '../../../src/cluster/former-pin-records.ts'
import { openFormerPins } from '../../../src/cluster/former-pins.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { collect, testCid, testPeer } from '../../contract/values.ts'
import { MemoryConnector } from '../../doubles/memory-connector.ts'
import { TestCluster } from './test-cluster.ts'

async function* iterate (pins: readonly Pin[]): AsyncGenerator<Pin> {
  yield* pins
}
const old = [1, 2, 3].map((number) =>
  pinWith(testCid(number), { name: `old ${number}`, replicationFactorMin: 1, replicationFactorMax: 1 })
).map((pin) => ({ ...pin, allocations: [testPeer(77)] }))

/**
 * Starts two peers. The second peer has left another cluster, and its IPFS node still holds that cluster's three pins.
 */
async function afterJoining (choice?: FormerChoice) {
  const cluster = new TestCluster()
  const store = new MemoryStore()
  const connector = new MemoryConnector({ id: testPeer(500) })
  for (const pin of old) await connector.pin(pin)
  expect(await addFormerPins(store, iterate(old))).toBe(3)
  if (choice !== undefined) await chooseForFormer(store, choice)
  const former = await openFormerPins({
    store,
    connector,
    clock: cluster.clock,
    log: silentLogger.forComponent('test')
  })
  if (former === undefined) throw new Error('expected former pins in the store')
  const first = cluster.create()
  const second = cluster.create({ store, components: { connector: former.connector } })
  await cluster.start()
  const settling = former.settling(second.peer)
  onTestFinished(() => settling.stop())
  await settling.start()
  const held = async (): Promise<readonly string[]> =>
    (await collect(connector.pins())).map(({ cid }) => cid.toString()).toSorted()
  return { cluster, store, first, second, held, calls: connector.calls }
}
const texts = (numbers: readonly number[]): readonly string[] =>
  numbers.map((number) => testCid(number).toString()).toSorted()

describe('pins of a former cluster', () => {
  test('openFormerPins returns undefined if no former pins are stored', async () => {
    expect(
      await openFormerPins({
        store: new MemoryStore(),
        connector: new MemoryConnector(),
        clock: new TestCluster().clock,
        log: silentLogger.forComponent('test')
      })
    ).toBeUndefined()
  })

  test('former pins stay pinned until the user keeps or drops them, even if the new cluster unpins or moves them', async () => {
    const { cluster, store, first, second, held } = await afterJoining()
    expect(second.peer.pinCount()).toBe(0)
    await first.peer.pin(testCid(1))
    await first.peer.pin(testCid(4))
    await cluster.until(async () => {
      expect(await held()).toEqual(texts([1, 2, 3, 4]))
    })
    for (const number of [1, 4]) await first.peer.unpin(testCid(number))
    await first.peer.pin(testCid(2), { replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [first.id] })
    await cluster.until(async () => {
      expect(await held()).toEqual(texts([1, 2, 3]))
    })
    await cluster.clock.advance(60_000)
    expect(await held()).toEqual(texts([1, 2, 3]))
    expect(await collect(formerPins(store))).toHaveLength(3)
  })

  test('choosing "keep" adds the former pins to the new cluster without overwriting its existing pins', async () => {
    const { cluster, store, first, second, held } = await afterJoining('keep')
    await first.peer.pin(testCid(3), { name: 'new 3' })
    await cluster.until(async () => {
      expect(await collect(formerPins(store))).toEqual([])
      expect((await collect(first.peer.pins())).map(({ name }) => name).toSorted()).toEqual(['new 3', 'old 1', 'old 2'])
    }, 300_000)
    expect((await first.peer.pinGet(testCid(1))).allocations.map(String)).toEqual([second.id.toString()])
    expect(await held()).toEqual(texts([1, 2, 3]))
  })

  test('choosing "keep" adds the former pins to an empty cluster even if the clock is set back', async () => {
    const { cluster, store, first } = await afterJoining('keep')
    await cluster.clock.advance(5_000)
    const { now } = cluster.clock
    cluster.clock.now = () => now() - 3_600_000
    await cluster.until(async () => {
      expect(await collect(formerPins(store))).toEqual([])
      expect(first.peer.pinCount()).toBe(3)
    }, 300_000)
  })

  test('choosing "drop" unpins the former pins unless the new cluster allocates them to this peer', async () => {
    const { cluster, store, first, held } = await afterJoining('drop')
    await first.peer.pin(testCid(2))
    await cluster.until(async () => {
      expect(await collect(formerPins(store))).toEqual([])
      expect(await held()).toEqual(texts([2]))
    }, 300_000)
  })
})
