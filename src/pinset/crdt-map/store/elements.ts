/**
 * The storage format of a CRDT element (one value of a key) that lost a conflict to another value but has not been
 * removed.
 */
import { concat } from '../../../base/encoding/bytes.ts'
import { readVarint, varintBytes } from '../../../base/encoding/varint.ts'
import { DecodeError } from '../../../base/errors.ts'
import type { LiveElement } from '../../crdt/set.ts'

export const encodeElement = ({ priority, value }: LiveElement): Uint8Array => concat([varintBytes(priority), value])

/** Decodes a stored element. Throws DecodeError if it is malformed. */
export function decodeElement (id: string, bytes: Uint8Array): LiveElement {
  try {
    const [priority, length] = readVarint(bytes)
    return { id, priority, value: bytes.slice(length) }
  } catch (error) {
    throw new DecodeError('a stored CRDT element is corrupt', { cause: error })
  }
}
