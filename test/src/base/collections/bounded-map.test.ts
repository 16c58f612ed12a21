import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { LruMap } from '../../../../src/base/collections/bounded-map.ts'

it('keeps the most recently used entries, in the order they were used', async () => {
  const key = fc.oneof(fc.nat(20).map(String), fc.constant('__proto__'))
  await fc.assert(fc.property(fc.array(key), fc.integer({ min: 1, max: 10 }), (keys, capacity) => {
    const map = new LruMap<string, string>(capacity)
    for (const key of keys) {
      if (map.get(key) === undefined) map.set(key, `value ${key}`)
      // `has` must not affect eviction.
      map.has(keys[0] ?? '')
    }
    const latest = [...new Set(keys.toReversed())].slice(0, capacity).toReversed()
    expect([map.keys(), map.values()]).toEqual([latest, latest.map((key) => `value ${key}`)])
  }))
})
