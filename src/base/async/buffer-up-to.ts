import { concat } from '../encoding/bytes.ts'

/**
 * Reads `source` into one buffer if it has at most `limit` bytes. Otherwise returns a new stream with the same content.
 */
export async function bufferUpTo (
  limit: number,
  source: AsyncIterable<Uint8Array>
): Promise<Uint8Array | AsyncIterable<Uint8Array>> {
  const rest = source[Symbol.asyncIterator]()
  const parts: Uint8Array[] = []
  for (let length = 0; length <= limit;) {
    const next = await rest.next()
    if (next.done === true) return concat(parts)
    parts.push(next.value)
    length += next.value.length
  }
  return (async function* () {
    yield* parts
    yield* { [Symbol.asyncIterator]: () => rest }
  })()
}
