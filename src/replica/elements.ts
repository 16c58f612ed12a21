/** Stored form of a live element that did not win. */
import { concat } from '../bytes.ts'
import type { LiveElement } from '../crdt/set.ts'
import { DecodeError } from '../errors.ts'
import { readVarint, varintBytes } from '../records/varint.ts'

export const encodeElement = ({ priority, value }: LiveElement): Uint8Array => concat([varintBytes(priority), value])

/** Throws DecodeError. */
export function decodeElement (id: string, bytes: Uint8Array): LiveElement {
  try {
    const [priority, length] = readVarint(bytes)
    return { id, priority, value: bytes.slice(length) }
  } catch (error) {
    throw new DecodeError('the store holds a damaged element', { cause: error })
  }
}
