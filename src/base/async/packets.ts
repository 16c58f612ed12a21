/** Joins the small chunks of a stream, because each write to a socket has a high fixed cost. */
import { concat } from '../encoding/bytes.ts'

/** Yields the same bytes in chunks of at least `packetBytes`, apart from the last one. It also yields that one before an error. */
export async function* inPackets (chunks: AsyncIterable<Uint8Array>, packetBytes = 65_536): AsyncGenerator<Uint8Array> {
  const waiting: Uint8Array[] = []
  let size = 0
  try {
    for await (const chunk of chunks) {
      // A large chunk is not copied.
      if (chunk.length >= packetBytes && size > 0) yield concat(waiting.splice(0))
      size = (waiting.length === 0 ? 0 : size) + chunk.length
      waiting.push(chunk)
      if (size < packetBytes) continue
      size = 0
      yield concat(waiting.splice(0))
    }
  } catch (error) {
    if (waiting.length > 0) yield concat(waiting)
    throw error
  }
  if (waiting.length > 0) yield concat(waiting)
}
