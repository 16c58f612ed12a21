import fc from 'fast-check'
import { expect, it } from 'vitest'
import { LruMap } from '../../src/collections/bounded-map.ts'

it('keeps the most recently set entries, in the order they were set', () => {
  fc.assert(fc.property(fc.array(fc.nat(20)), fc.integer({ min: 1, max: 10 }), (keys, room) => {
    const map = new LruMap<number, string>(room)
    for (const key of keys) {
      map.set(key, `value ${key}`)
      // Reads must not affect eviction.
      map.get(keys[0] ?? 0)
    }
    const latest = [...new Set(keys.toReversed())].slice(0, room).toReversed()
    expect([...map]).toEqual(latest.map((key) => [key, `value ${key}`]))
  }))
})
