/** Tests the conversion of stored names to names that a file system accepts. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { FolderNames, isWindowsName, safeFileName } from '../../../../../src/content/ipfs/dag/portable-names.ts'
import { storedName } from './stored-name.ts'

test('knows the names that Windows allows', () => {
  const invalid = [
    'aux.c',
    'NUL',
    'con .txt',
    'lpt²',
    'CONIN$',
    'Inc.',
    'a ',
    'a\tb',
    '\udcfc',
    ...'\\:*?"<>|'.split('')
  ]
  expect(invalid.filter(isWindowsName)).toEqual([])
  const valid = ['auxiliary.c', 'a.aux', 'com10', '.git', ' a', 'a\x7f', '\u200fשלום', '😀', '[a]{b}~#%']
  expect(valid.filter(isWindowsName)).toEqual(valid)
})

/** Returns the first two substitutes of each entry. */
function substitutesOf (names: readonly string[], others: readonly string[] = []): readonly string[] {
  const folder = new FolderNames([...names, ...others])
  return names.flatMap((name, index) => {
    const repetition = names.slice(0, index).filter((each) => each === name).length
    const [first = '', second = ''] = folder.substitutesOf(name, repetition)
    return [first, second]
  })
}

test('substitutes are valid, distinct from all other names, and independent of the order', async () => {
  const fold = (name: string): string => name.normalize().toLowerCase().replace(/[. ]+$/, '')
  await fc.assert(
    fc.property(fc.array(fc.oneof(storedName, fc.string({ unit: 'binary', minLength: 1 }))), (names) => {
      const first = substitutesOf(names)
      expect(substitutesOf(names.toReversed()).toSorted()).toEqual(first.toSorted())
      // A folder that was downloaded and added again can have entries that are named like these substitutes.
      const lookalikes = first.map((name) => `${name.replace(/~\w{8}/, (hash) => hash.toUpperCase())}.`)
      const second = substitutesOf(names, lookalikes)
      const taken = new Set([...names, ...lookalikes].map(fold))
      expect(new Set(second.map(fold).filter((name) => !taken.has(name))).size).toBe(2 * names.length)
      for (const name of [...first, ...second, ...names.map(safeFileName)]) {
        expect([isWindowsName(name), new TextEncoder().encode(name).length <= 255], name).toEqual([true, true])
        expect(name).not.toMatch(/^\.{0,2}$|[/\\:]/)
      }
    }),
    { seed: 1, numRuns: 200 }
  )
})
