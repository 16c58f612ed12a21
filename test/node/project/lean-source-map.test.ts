import { decode, encode } from '@jridgewell/sourcemap-codec'
import { SourceMap, type SourceMapPayload } from 'node:module'
import { expect, it } from 'vitest'
import { leanSourceMap } from '../../../node/build/lean-source-map.ts'

it("keeps one mapping for each source line, and attributes no dependency to pinswarm's sources", () => {
  const lean = JSON.parse(leanSourceMap(JSON.stringify({
    sources: ['../node_modules/a/index.js', '../src/b.ts'],
    mappings: encode([[[0, 1, 7, 2], [9, 1, 7, 12]], [[0, 1, 7, 20], [5, 0, 1, 0], [8, 0, 2, 0]], [[3, 1, 8, 0]]])
  }))) as SourceMapPayload
  expect(decode(lean.mappings).flat()).toHaveLength(3)
  const map = new SourceMap(lean)
  expect([map.findEntry(1, 2), map.findEntry(1, 9), map.findEntry(2, 4)]).toMatchObject([
    { originalSource: '../src/b.ts', originalLine: 7 },
    { originalSource: undefined },
    { originalSource: '../src/b.ts', originalLine: 8 }
  ])
})
