import { expect, it } from 'vitest'
import { replacing } from '../../../../src/base/collections/override-methods.ts'

class Counter {
  #count = 0
  optional?: () => string
  up (): number {
    return ++this.#count
  }
  get count (): number {
    return this.#count
  }
}

it('replaces the given methods and passes all other members through', () => {
  const inner = new Counter()
  inner.optional = () => 'here'
  const outer = replacing(inner, { up: () => -1 })
  expect([outer.up(), outer.optional?.(), outer.count, inner.up(), outer.count]).toEqual([-1, 'here', 0, 1, 1])
  expect('optional' in replacing(new Counter(), {}) && replacing(new Counter(), {}).optional !== undefined).toBe(false)
})
