/** The numbers in stored records. */
import { varint } from 'multiformats'

export const varintBytes = (value: number): Uint8Array =>
  varint.encodeTo(value, new Uint8Array(varint.encodingLength(value)))

/** Throws RangeError, also from 2^53 on. The library would round such a number. */
export function readVarint (bytes: Uint8Array, at = 0): readonly [value: number, length: number] {
  const read = varint.decode(bytes, at)
  if (!Number.isSafeInteger(read[0])) throw new RangeError('the number is too large')
  return read
}
