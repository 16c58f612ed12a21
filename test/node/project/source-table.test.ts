import { encode } from '@jridgewell/sourcemap-codec'
import { expect, it } from 'vitest'
import { sourceFinder } from '../../../node/bin/source-table.ts'
import { encodeSourceTable } from '../../../node/build/source-table.ts'

it("keeps one row for each source line, and attributes no dependency to pinswarm's sources", () => {
  const table = Buffer.from(encodeSourceTable(JSON.stringify({
    sources: ['../node_modules/a/index.js', '../src/b.ts'],
    mappings: encode([[[2, 1, 7, 2], [9, 1, 7, 12]], [[0, 1, 7, 20], [5, 0, 1, 0], [8, 0, 2, 0]], [[3, 1, 8, 0]]])
  })))
  expect(table.readInt32LE(0)).toBe(3)
  const find = sourceFinder(table)
  expect([find(1, 2), find(1, 3), find(2, 5), find(2, 6), find(3, 3), find(3, 4), find(9, 1)])
    .toEqual([undefined, '../src/b.ts:8', '../src/b.ts:8', undefined, undefined, '../src/b.ts:9', '../src/b.ts:9'])
})
