/** Counts fields in protobuf bytes before they are decoded into objects. */
import { BinaryReader } from '@bufbuild/protobuf/wire'
import { errorText } from '../component.ts'
import { DecodeError } from '../errors.ts'

/**
 * Counts occurrences of these top-level fields, or of all fields if `fields` is undefined. Stops once the count exceeds
 * `most`. Throws DecodeError if the bytes are not a protobuf message.
 */
export function countFields (bytes: Uint8Array, fields: readonly number[] | undefined, most: number): number {
  const reader = new BinaryReader(bytes)
  let count = 0
  try {
    while (reader.pos < reader.len && count <= most) {
      const [field, wireType] = reader.tag()
      if (fields?.includes(field) !== false) count++
      reader.skip(wireType, field)
    }
  } catch (error) {
    throw new DecodeError(`not a protobuf message: ${errorText(error)}`, { cause: error })
  }
  return count
}
