import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { FingerprintSet } from '../../../../src/base/collections/fingerprint-set.ts'

function setOf (texts: readonly string[]): FingerprintSet {
  const set = new FingerprintSet()
  for (const text of texts) set.add(text)
  return set
}

const numbered = (prefix: string, length: number): string[] => Array.from({ length }, (_, index) => prefix + index)

it('contains every string that was added to it, or to a set that was merged into it', async () => {
  const texts = fc.tuple(fc.string(), fc.nat(2000)).map(([prefix, length]) => [prefix, ...numbered(prefix, length)])
  await fc.assert(
    fc.property(texts, texts, texts, (first, merged, last) => {
      const set = setOf(first)
      set.addAll(setOf(merged))
      for (const text of last) set.add(text)
      expect([...first, ...merged, ...last].filter((text) => !set.has(text))).toEqual([])
    }),
    { numRuns: 30 }
  )
})

it('contains almost no other strings', () => {
  const set = setOf(numbered('added ', 50_000))
  // 0.002 false positives are expected.
  expect(numbered('other ', 50_000).filter((text) => set.has(text)).length).toBeLessThan(4)
})

it('does not change a set that was merged into it', () => {
  const [set, merged] = [new FingerprintSet(), setOf(numbered('merged ', 100))]
  set.addAll(merged)
  const later = numbered('later ', 100)
  for (const text of later) set.add(text)
  expect(later.filter((text) => merged.has(text))).toEqual([])
})
