/** Tests how a map recovers from a store that lost or corrupted data. */
import { describe, expect, it } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { StoreOperation } from '../../../../src/base/store/store.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import { asStored } from '../../../../src/model/pin/pin-json.ts'
import { encodePin } from '../../../../src/model/pin/pin-proto.ts'
import { layoutOf } from '../../../../src/pinset/crdt-map/store/layout.ts'
import { damagedKeys } from '../../../../src/pinset/crdt-map/store/repair.ts'
import { pinView } from '../../../../src/pinset/reader/pin-view.ts'
import { decodeRecord } from '../../../../src/pinset/records/record.ts'
import { testPin } from '../../../contract/consensus.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { hex } from '../crdt/model.ts'
import { below, honestHistory, keyOf, pick } from '../crdt/random-dag.ts'
import { openMap, type PinMap, type PinOperation } from './pin-map.ts'

const layout = layoutOf('/c')
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

/**
 * A store that records each batch and makes a chosen batch fail. `isWritten` decides whether the failed batch is still
 * written.
 */
class FaultyStore extends MemoryStore {
  mayHaveGaps = false
  readonly batches: Array<readonly StoreOperation[]> = []
  /** Number of batches that succeed before one fails. */
  failsIn = Infinity
  isWritten = false

  override async batch (operations: readonly StoreOperation[]): Promise<void> {
    const fails = this.failsIn-- === 0
    if (!fails || this.isWritten) {
      this.batches.push(operations)
      await super.batch(operations)
    }
    if (fails) throw new Error('disk full')
  }
}

const putOf = (number: number, name: string): PinOperation => {
  const pin = testPin(number, { name })
  return { key: cidKey(pin.cid), value: encodePin(pin), item: asStored(pin) }
}

/**
 * Returns the part of the map's state that does not depend on the merge order. It leaves out two details that do:
 * which of two equal elements is the winner, and tombstones for elements that never existed.
 */
async function contents (store: MemoryStore, map: PinMap): Promise<unknown> {
  const under = async (prefix: string): Promise<ReadonlyArray<readonly [string, Uint8Array]>> =>
    (await collect(store.entries(prefixRange(prefix)))).flat().map(([key, value]) =>
      [key.slice(prefix.length - 1), value] as const
    )
  const set = []
  for (const [key, bytes] of await under(layout.records)) {
    const { winner, others, part } = decodeRecord(bytes)
    const losers = (await under(layout.elements(key))).map(([id]) => id)
    expect(losers.length).toBe(others)
    set.push([
      key,
      winner.priority,
      hex(winner.value),
      new TextDecoder().decode(part?.bytes),
      [winner.id, ...losers].sort()
    ])
  }
  const names = await Promise.all(
    [layout.blocks, layout.indexes, layout.wanted, layout.aside].map(async (prefix) =>
      (await under(prefix)).map(([key]) => key)
    )
  )
  return {
    set,
    names,
    places: (await collect(map.order())).flat().map(hex),
    heads: [...map.heads.keys()].sort(),
    pins: map.pinset.count(),
    blocks: map.blocks
  }
}

/** Returns a store that contains a random history of blocks, which were merged a few at a time. */
async function filled (
  random: () => number
): Promise<
  { readonly store: FaultyStore, readonly map: PinMap, readonly blocks: ReturnType<typeof honestHistory> }
> {
  const blocks = honestHistory(random)
  const store = new FaultyStore()
  const map = await openMap(store)
  for (let at = 0; at < blocks.length;) await map.merge(blocks.slice(at, at += 1 + below(random, 4)))
  return { store, map, blocks }
}

const seeds = Array.from({ length: 40 }, (_, index) => index + 1)

describe('a damaged store', () => {
  it('is rebuilt from its blocks when the state or format record is lost or damaged', async () => {
    for (const seed of seeds) {
      const random = seededRandom(seed)
      const { store, map } = await filled(random)
      const before = await contents(store, map)
      const key = pick(random, [layout.state, layout.format])
      const value = pick(random, [
        undefined,
        bytesOf('{"heads":[["bafy",1]],"pins":0,"early":0,"blocks":0}'),
        bytesOf('{"store":1'),
        Uint8Array.of(0, 255)
      ])
      await store.batch([value === undefined ? { type: 'del', key } : { type: 'put', key, value }])
      expect(await contents(store, await openMap(store)), `seed ${seed}`).toEqual(before)
    }
  })

  it("detects a lost batch, and recovers fully once that batch's blocks are merged again", async () => {
    for (const seed of seeds) {
      const random = seededRandom(seed)
      const { store, map, blocks } = await filled(random)
      const before = await contents(store, map)
      const after = new FaultyStore()
      const lost = 1 + below(random, store.batches.length - 1)
      for (const [at, operations] of store.batches.entries()) if (at !== lost) await after.batch(operations)
      after.mayHaveGaps = true
      const again = await openMap(after)
      const blockCount = (await collect(again.order())).flat().length
      expect(blockCount, `seed ${seed}`).toBe(again.blocks)
      expect(blockCount, `seed ${seed}`).toBeLessThan(blocks.length)
      expect([...await damagedKeys({ store: after, layout, view: pinView })], `seed ${seed}`).toEqual([])
      await again.merge(blocks)
      expect(await contents(after, again), `seed ${seed}`).toEqual(before)
    }
  })

  it('completes its rebuild no matter how often the rebuild is interrupted', async () => {
    for (const seed of seeds.slice(0, 15)) {
      const random = seededRandom(seed)
      const { store, map } = await filled(random)
      const before = await contents(store, map)
      await store.batch([{ type: 'del', key: layout.state }])
      for (let steps = 0;; steps++) {
        store.failsIn = steps
        store.isWritten = random() < 0.5
        try {
          await openMap(store)
          break
        } catch (error) {
          expect(String(error), `seed ${seed}`).toMatch('disk full')
        }
      }
      store.failsIn = Infinity
      expect(await contents(store, await openMap(store)), `seed ${seed}`).toEqual(before)
    }
  })

  it('continues after a failed batch, whether or not the batch was written', async () => {
    for (const isWritten of [true, false]) {
      const store = new FaultyStore()
      const map = await openMap(store)
      await map.commit(() => [putOf(1, 'one')])
      Object.assign(store, { failsIn: 0, isWritten })
      await expect(map.commit(() => [putOf(2, 'two')])).rejects.toThrow('disk full')
      const { block } = await map.commit(() => [putOf(3, 'three')])
      expect([block?.delta.priority, map.blocks, map.pinset.count(), map.heads.size]).toEqual(
        isWritten ? [3, 3, 3, 1] : [2, 2, 2, 1]
      )
      const again = await openMap(store)
      expect([again.blocks, again.pinset.count(), await again.pinset.has(testCid(2))]).toEqual(
        isWritten ? [3, 3, true] : [2, 2, false]
      )
    }
  })
})

describe('damaged records', () => {
  const damage = (random: () => number, bytes: Uint8Array): Uint8Array =>
    random() < 0.5
      ? bytes.slice(0, below(random, bytes.length))
      : bytes.map((byte, at) => at === 2 || at === 5 || at >= bytes.length - 1 ? byte ^ 0x55 : byte)

  it('are omitted from listings and rebuilt', async () => {
    for (const seed of seeds) {
      const random = seededRandom(seed)
      const { store, map } = await filled(random)
      const before = await contents(store, map)
      expect([...await damagedKeys({ store: store, layout, view: pinView })], `seed ${seed}`).toEqual([])
      const records = (await collect(store.entries({ gte: '/c/v/', lt: '/c/v0' }))).flat()
      if (records.length === 0) continue
      const [key, bytes] = pick(random, records)
      await store.batch([{ type: 'put', key, value: damage(random, bytes).subarray(0, 5) }])
      expect((await collect(map.pinset.lines())).flat().length, `seed ${seed}`).toBeLessThanOrEqual(records.length)
      await collect(map.pinset.pins())
      await map.settled()
      expect(await contents(store, map), `seed ${seed}`).toEqual(before)
    }
  })

  it('do not stop a merge or a commit', async () => {
    const store = new FaultyStore()
    const map = await openMap(store)
    await map.commit(() => [putOf(1, 'one'), putOf(2, 'two')])
    await store.batch(
      [1, 2].map((number) => ({ type: 'put', key: layout.record(keyOf(number)), value: Uint8Array.of(1, 2, 3) }))
    )
    await Promise.all([map.pinset.get(testCid(2)), map.pinset.line(testCid(2))].map(async (read) => {
      await expect(read).rejects.toMatchObject({ name: 'DecodeError' })
    }))
    await map.commit(() => [putOf(1, 'uno'), { key: keyOf(2) }])
    await map.settled()
    expect((await collect(map.pinset.pins())).map(({ name }) => name)).toEqual(['uno'])
    expect([map.pinset.count(), map.dirty]).toEqual([1, false])
  })

  it('a corrupt block is fetched again, and nothing else in the store changes', async () => {
    for (const seed of seeds.slice(0, 20)) {
      const random = seededRandom(seed)
      const { store, map, blocks } = await filled(random)
      const before = await contents(store, map)
      const block = pick(random, blocks)
      await store.batch([{ type: 'put', key: layout.block(block.id), value: Uint8Array.of(1) }])
      await map.findMissing()
      expect([[...map.wanted.keys()], await map.isMerged(block.cid)], `seed ${seed}`).toEqual([
        [block.id],
        false
      ])
      await map.merge([block])
      expect(await contents(store, map), `seed ${seed}`).toEqual(before)
    }
  })
})
