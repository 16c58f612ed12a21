import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { finderOf, horspool } from '../../../../src/base/encoding/byte-search.ts'

it.each([finderOf, horspool])('%o finds the first occurrence', async (create) => {
  const bytes = (minLength: number, maxLength: number) =>
    fc.uint8Array({ min: 0, max: 2, minLength, maxLength, size: 'max' })
  await fc.assert(
    fc.property(bytes(1, 5), bytes(0, 200), (needle, haystack) => {
      expect(create(needle)(haystack)).toBe(haystack.join('').indexOf(needle.join('')))
    }),
    { seed: 1, numRuns: 1000 }
  )
})
