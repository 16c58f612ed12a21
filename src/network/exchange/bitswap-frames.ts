/** Varint length-prefix framing for bitswap streams. */
import { concat } from '../../base/encoding/bytes.ts'
import { DecodeError } from '../../base/errors.ts'

const maxLengthBytes = 4

/** Prefixes a message with its length. */
export function frameMessage (message: Uint8Array): Uint8Array {
  const length: number[] = []
  let rest = message.byteLength
  do {
    length.push(rest >= 0x80 ? (rest & 0x7f) | 0x80 : rest)
    rest = Math.floor(rest / 128)
  } while (rest > 0)
  const frame = new Uint8Array(length.length + message.byteLength)
  frame.set(length)
  frame.set(message, length.length)
  return frame
}

/**
 * Yields the messages on a stream. Throws DecodeError if a message exceeds `limit` bytes or is truncated. `onHeld` is
 * called with each increase or decrease in the number of buffered bytes, and may throw.
 */
export async function* readMessages (
  source: AsyncIterable<Uint8Array>,
  limit: number,
  onHeld: (bytes: number) => void = () => {}
): AsyncGenerator<Uint8Array> {
  let held = 0
  const hold = (bytes: number): void => {
    held += bytes
    onHeld(bytes)
  }
  try {
    yield* messages(source, limit, hold)
  } finally {
    onHeld(-held)
  }
}

async function* messages (
  source: AsyncIterable<Uint8Array>,
  limit: number,
  hold: (bytes: number) => void
): AsyncGenerator<Uint8Array> {
  let lengthBytes = 0
  let length = 0
  // The number of bytes of the current message that have not arrived yet. Undefined while the length prefix is being
  // read.
  let missing: number | undefined
  let parts: Uint8Array[] = []
  for await (const bytes of source) {
    for (let offset = 0; offset < bytes.byteLength;) {
      if (missing === undefined) {
        const byte = bytes[offset++] ?? 0
        length += (byte & 0x7f) * 128 ** lengthBytes++
        if (length > limit || lengthBytes > maxLengthBytes) {
          throw new DecodeError(`bitswap message: longer than ${limit} bytes`)
        }
        if (byte >= 0x80) continue
        missing = length
      }
      const part = bytes.subarray(offset, offset + missing)
      parts.push(part)
      hold(part.byteLength)
      offset += part.byteLength
      missing -= part.byteLength
      if (missing > 0) continue
      // Always copy, because the chunk may be a view of a buffer that the connection reuses.
      const message = new Uint8Array(concat(parts))
      yield message
      hold(-message.byteLength)
      missing = undefined
      parts = []
      length = lengthBytes = 0
    }
  }
  if (lengthBytes > 0) throw new DecodeError('bitswap message: truncated')
}
