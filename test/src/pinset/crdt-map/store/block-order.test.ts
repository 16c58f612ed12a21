import { describe, expect, it } from 'vitest'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { Comparison, summarize } from '../../../../../src/pinset/crdt-map/bulk/summary.ts'
import { sortKeyId, sortKeyPriority } from '../../../../../src/pinset/crdt-map/store/block-order.ts'
import type { DeltaBlock } from '../../../../../src/pinset/crdt/block.ts'
import { collect } from '../../../../contract/values.ts'
import { seededRandom } from '../../../../doubles/random.ts'
import { below, chain, honestHistory, shuffled } from '../../crdt/random-dag.ts'
import { openMap, type PinMap } from '../pin-map.ts'

const orderOf = async (map: PinMap): Promise<string[]> =>
  (await collect(map.order())).flat().map((place) => `${sortKeyPriority(place)} ${sortKeyId(place)}`)
const expected = (blocks: readonly DeltaBlock[]): string[] =>
  blocks.toSorted((one, other) =>
    one.delta.priority - other.delta.priority || (one.cid.multihash.digest < other.cid.multihash.digest ? -1 : 0)
  ).map(({ id, delta }) => `${delta.priority} ${id}`)

describe('the index of blocks sorted by priority', () => {
  it.each([1, 2, 3, 4, 5])(
    'lists every block once in priority order, however the blocks were split into merges (seed %i)',
    async (seed) => {
      const random = seededRandom(seed)
      const blocks = honestHistory(random, { steps: 120 })
      const map = await openMap()
      const left = shuffled(random, blocks)
      while (left.length > 0) await map.merge(left.splice(0, 1 + below(random, 20)))
      const order = await orderOf(map)
      expect(order.toSorted()).toEqual(expected(blocks).toSorted())
      const priorities = order.map((line) => Number(line.split(' ')[0]))
      expect(priorities).toEqual(priorities.toSorted((one, other) => one - other))
      const places = (await collect(map.order())).flat()
      expect((await map.blocksAt(places)).map((bytes) => bytes?.length)).toEqual(
        places.map((place) => blocks.find(({ id }) => id === sortKeyId(place))?.bytes.length)
      )
    }
  )

  it('is built at startup for a store that was written without it', async () => {
    const store = new MemoryStore()
    const map = await openMap(store)
    await map.merge(chain(2500, 0))
    const order = await orderOf(map)
    for await (const keys of store.keys({ gte: '/c/o/', lt: '/c/o0' })) {
      await store.batch(keys.map((key) => ({ type: 'del', key })))
    }
    const state = JSON.parse(new TextDecoder().decode(await store.get('/c/state'))) as Record<string, unknown>
    delete state['ordered']
    await store.batch([{ type: 'put', key: '/c/state', value: new TextEncoder().encode(JSON.stringify(state)) }])
    expect(await orderOf(map)).toEqual([])
    expect(await orderOf(await openMap(store))).toEqual(order)
    expect(await orderOf(await openMap(store))).toEqual(order)
    expect(order).toHaveLength(2500)
  })

  it('is empty after the map is cleared', async () => {
    const map = await openMap()
    await map.merge(chain(3, 0))
    await map.clear()
    expect(await orderOf(map)).toEqual([])
  })
})

describe('a block summary', () => {
  const differ = async (local: PinMap, remote: PinMap): Promise<number> => {
    const comparison = new Comparison(local.blocks)
    await comparison.run(local.order(), await summarize(remote.order(), remote.blocks))
    return comparison.blocks
  }

  it('identifies the blocks that the other peer is missing, and few others', async () => {
    const blocks = chain(1500, 0)
    const [full, same, part, none, hole] = [
      await openMap(),
      await openMap(),
      await openMap(),
      await openMap(),
      await openMap()
    ]
    await full.merge(blocks)
    await same.merge(blocks.toReversed())
    await part.merge(blocks.slice(0, 1000))
    await hole.merge(blocks.filter((_, index) => index !== 734))
    expect([
      await differ(full, same),
      await differ(full, none),
      await differ(full, part),
      await differ(part, full),
      await differ(none, full)
    ]).toEqual([0, 1500, 500, expect.any(Number), 0])
    const one = await differ(full, hole)
    expect(one).toBeGreaterThan(0)
    expect(one).toBeLessThanOrEqual(50)
  })
})
