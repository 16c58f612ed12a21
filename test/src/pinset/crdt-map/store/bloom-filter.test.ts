import { expect, it } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { BloomFilter } from '../../../../../src/pinset/crdt-map/store/bloom-filter.ts'
import { layoutOf } from '../../../../../src/pinset/crdt-map/store/layout.ts'
import { multihashKey } from '../../../../../src/pinset/crdt/names.ts'
import { testCid } from '../../../../contract/values.ts'
import { seededRandom } from '../../../../doubles/random.ts'
import { honestHistory, keyOf, shuffled } from '../../crdt/random-dag.ts'
import { PinMap } from '../pin-map.ts'

const layout = layoutOf('/c')

it('the Bloom filter has no false negatives and few false positives', async () => {
  const store = new MemoryStore()
  const names = Array.from(
    { length: 4000 },
    (_, number) => [layout.record(keyOf(number)), layout.block(multihashKey(testCid(number)))]
  ).flat()
  const [existing, later, absent] = [names.slice(0, 2000), names.slice(2000, 4000), names.slice(4000)]
  await store.batch(
    existing.filter((key) => key.startsWith(layout.records)).map((key) => ({
      type: 'put',
      key,
      value: Uint8Array.of(1)
    }))
  )
  const filter = await BloomFilter.of(store, layout, 2000, 2000)
  for (const key of [...existing.filter((name) => name.startsWith(layout.blocks)), ...later]) filter.add(key)
  expect([...existing, ...later].filter((key) => !filter.mayHave(key))).toEqual([])
  expect(absent.filter((key) => filter.mayHave(key)).length).toBeLessThan(40)
  expect(filter.mayHave('/c/t/other')).toBe(true)
  const lookups: string[][] = []
  const reading = filter.reading(Object.assign(new MemoryStore(), {
    hasMany: async (keys: readonly string[]) => {
      lookups.push([...keys])
      return keys.map(() => true)
    }
  }))
  const [presentKey, absentKey] = [names[0] ?? '', absent.find((key) => !filter.mayHave(key)) ?? '']
  expect(await reading.hasMany([absentKey, presentKey, absentKey])).toEqual([false, true, false])
  expect(lookups).toEqual([[presentKey]])
})

it.each([1, 2, 3, 4])('the Bloom filter does not change the result of merges (seed %i)', async (seed) => {
  const random = seededRandom(seed)
  const blocks = honestHistory(random, { steps: 2500, keys: 300 })
  const maps = await Promise.all([0, 1].map(async () => {
    const store = new MemoryStore()
    const map = new PinMap({ store, logger: silentLogger.forComponent('crdt') })
    await map.open()
    await map.merge(blocks.slice(0, 100))
    return { store, map }
  }))
  const [plain, filtered] = maps as [typeof maps[0], typeof maps[0]]
  await filtered.map.expectMany(blocks.length)
  const rest = shuffled(random, blocks)
  for (let from = 0; from < rest.length; from += 50) {
    for (const { map } of [plain, filtered]) await map.merge(rest.slice(from, from + 50))
  }
  filtered.map.expectFew()
  const content = async (store: MemoryStore): Promise<string[]> => {
    const rows: string[] = []
    for await (const chunk of store.entries({ gte: '/c/', lt: '/c0' })) {
      for (const [key, value] of chunk) rows.push(`${key} ${value.join()}`)
    }
    return rows
  }
  expect(await content(filtered.store)).toEqual(await content(plain.store))
})
