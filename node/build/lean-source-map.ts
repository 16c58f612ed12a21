import type { SourceMapSegment } from '@jridgewell/sourcemap-codec'
import { decode, encode } from '@jridgewell/sourcemap-codec'

/**
 * Reduces a source map to one mapping for each line of pinswarm's own sources, because Node.js keeps about 100 bytes in
 * memory for each mapping. A mapping to the same source line as the previous one is dropped, even if it is on a new
 * line of the bundle: Node.js applies each mapping until the next one starts.
 */
export function leanSourceMap (text: string): string {
  const map = JSON.parse(text) as { readonly sources: readonly string[], readonly mappings: string }
  const sources = map.sources.filter((path) => !path.includes('node_modules/'))
  const indexOf = new Map(sources.map((path, index) => [path, index]))
  let last = ''
  const lines = decode(map.mappings).map((segments) =>
    segments.flatMap(([column, source = -1, line = 0, sourceColumn = 0]): SourceMapSegment[] => {
      const index = indexOf.get(map.sources[source] ?? '')
      const position = index === undefined ? '' : `${index}:${line}`
      if (position === last) return []
      last = position
      // Where the code of a dependency starts, emit a mapping without a source, which ends the previous mapping.
      return [index === undefined ? [column] : [column, index, line, sourceColumn]]
    })
  )
  return JSON.stringify({ version: 3, sources, names: [], mappings: encode(lines) })
}
