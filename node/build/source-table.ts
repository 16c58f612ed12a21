import { decode } from '@jridgewell/sourcemap-codec'
import { noSource, rowLength } from '../bin/source-table.ts'

/**
 * Converts a source map to the table that `node/bin/source-table.ts` reads. The table has one row for each line of
 * pinswarm's own sources, and one wherever the code of a dependency starts.
 */
export function encodeSourceTable (sourceMap: string): Uint8Array {
  const map = JSON.parse(sourceMap) as { readonly sources: readonly string[], readonly mappings: string }
  const sources = map.sources.filter((path) => !path.includes('node_modules/'))
  const indexOf = new Map(sources.map((path, index) => [path, index]))
  const rows: number[] = []
  for (const [line, segments] of decode(map.mappings).entries()) {
    for (const [column, source = -1, sourceLine = 0] of segments) {
      const index = indexOf.get(map.sources[source] ?? '')
      const target = index === undefined ? [noSource, 0] : [index, sourceLine + 1]
      if (target[0] !== rows.at(-2) || target[1] !== rows.at(-1)) rows.push(line + 1, column + 1, ...target)
    }
  }
  const table = Buffer.alloc(4 + 4 * rows.length)
  for (const [at, number] of [rows.length / rowLength, ...rows].entries()) table.writeInt32LE(number, 4 * at)
  return Buffer.concat([table, Buffer.from(sources.join('\n'))])
}
