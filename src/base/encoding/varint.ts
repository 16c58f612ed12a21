/** Varint encoding for numbers in stored records. */
import { varint } from 'multiformats'

export const varintBytes = (value: number): Uint8Array =>
  varint.encodeTo(value, new Uint8Array(varint.encodingLength(value)))

/** Decodes a varint. Throws RangeError if it is invalid or at least 2^53, which the library would silently round. */
export function readVarint (bytes: Uint8Array, at = 0): readonly [value: number, length: number] {
  const read = varint.decode(bytes, at)
  if (!Number.isSafeInteger(read[0])) throw new RangeError('the number is too large')
  return read
}
