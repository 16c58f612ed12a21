/** Stream framing: a big-endian uint32 length, followed by the body. */
import { DecodeError } from '../errors.ts'
import { concat } from './bytes.ts'

const headerLength = 4
/** Minimum size of a body that is returned as a view of its chunk. Smaller ones are copied, to release the chunk. */
const largeBody = 65_536

/** Returns the parts of a body, preceded by its header. */
export function frameParts (parts: readonly Uint8Array[]): Uint8Array[] {
  const header = new Uint8Array(headerLength)
  new DataView(header.buffer).setUint32(0, parts.reduce((length, part) => length + part.length, 0))
  return [header, ...parts]
}

/** Builds a frame whose body is the concatenation of these parts. */
export const frame = (parts: readonly Uint8Array[]): Uint8Array => concat(frameParts(parts))

/** Yields the frame bodies in a stream. Throws DecodeError if a frame is truncated or longer than `limit` bytes. */
export async function* framesOf (
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  limit: number
): AsyncGenerator<Uint8Array> {
  const header = new Uint8Array(headerLength)
  let headerFilled = 0
  let body: Uint8Array | undefined
  let bodyFilled = 0
  for await (const chunk of source) {
    let offset = 0
    while (offset < chunk.length) {
      if (body === undefined) {
        const part = chunk.subarray(offset, offset + headerLength - headerFilled)
        header.set(part, headerFilled)
        headerFilled += part.length
        offset += part.length
        if (headerFilled < headerLength) break
        const length = new DataView(header.buffer).getUint32(0)
        if (length === 0 || length > limit) {
          throw new DecodeError(`invalid frame length ${length}: must be 1 to ${limit} bytes`)
        }
        if (length >= largeBody && offset + length <= chunk.length) {
          yield chunk.subarray(offset, offset += length)
          headerFilled = 0
          continue
        }
        body = new Uint8Array(length)
        bodyFilled = 0
      }
      const part = chunk.subarray(offset, offset + body.length - bodyFilled)
      body.set(part, bodyFilled)
      bodyFilled += part.length
      offset += part.length
      if (bodyFilled < body.length) break
      yield body
      body = undefined
      headerFilled = 0
    }
  }
  if (headerFilled > 0) throw new DecodeError('the stream ended inside a frame')
}
