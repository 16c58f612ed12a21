import { expect, it } from 'vitest'
import { shuffled } from '../../../../src/base/collections/shuffle.ts'
import { seededRandom } from '../../../doubles/random.ts'

it('produces all permutations uniformly and does not modify the input', () => {
  const random = seededRandom(1)
  const items = ['a', 'b', 'c']
  const counts = new Map<string, number>()
  for (let times = 0; times < 6000; times++) {
    const order = shuffled(items, random).join('')
    counts.set(order, (counts.get(order) ?? 0) + 1)
  }
  expect([...counts.keys()].toSorted()).toEqual(['abc', 'acb', 'bac', 'bca', 'cab', 'cba'])
  expect(Math.min(...counts.values())).toBeGreaterThan(850)
  expect(Math.max(...counts.values())).toBeLessThan(1150)
  expect(items).toEqual(['a', 'b', 'c'])
})
