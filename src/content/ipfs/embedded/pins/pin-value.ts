/**
 * Encodes the value of a pin record. It consists of the depth in decimal, a space, the binary CID, and a checksum that
 * covers the record's key and the preceding bytes. The key also contains the CID, so a damaged key can be restored from
 * the value. Up to 0.4.0, the value was only the depth.
 */
import { CID } from 'multiformats/cid'
import { checksum } from '../../../../base/encoding/checksum.ts'

export const pinPrefix = 'pin/'
export const pinKey = (cid: CID): string => `${pinPrefix}${cid}`

export type PinValue =
  /** -1 is recursive, 0 is direct, and higher values limit the depth. */
  | { readonly state: 'intact' | 'unchecked', readonly maxDepth: number }
  /** The key is damaged. The record belongs to `cid`. */
  | { readonly state: 'misplaced', readonly maxDepth: number, readonly cid: CID }
  /**
   * The value is damaged. The pin counts as recursive, because this peer may hold the only copy of the blocks below the
   * root.
   */
  | { readonly state: 'damaged', readonly maxDepth: -1 }

const space = 0x20
const damaged = { state: 'damaged', maxDepth: -1 } as const

export function encodePinValue (cid: CID, maxDepth: number): Uint8Array {
  const depth = new TextEncoder().encode(`${maxDepth} `)
  const value = new Uint8Array(depth.length + cid.bytes.length + 4)
  value.set(depth)
  value.set(cid.bytes, depth.length)
  new DataView(value.buffer).setUint32(value.length - 4, checksum(pinKey(cid), value.subarray(0, -4)))
  return value
}

export function decodePinValue (key: string, value: Uint8Array): PinValue {
  const end = value.indexOf(space)
  const depth = String.fromCharCode(...value.subarray(0, Math.min(end < 0 ? value.length : end, 11)))
  if (!/^-?\d{1,9}$/.test(depth)) return damaged
  const maxDepth = Number(depth)
  if (end < 0) return { state: 'unchecked', maxDepth }
  if (value.length < end + 5) return damaged
  const [body, sum] = [value.subarray(0, -4), new DataView(value.buffer, value.byteOffset).getUint32(value.length - 4)]
  if (checksum(key, body) === sum) return { state: 'intact', maxDepth }
  try {
    const cid = CID.decode(Uint8Array.from(body.subarray(end + 1)))
    return checksum(pinKey(cid), body) === sum ? { state: 'misplaced', maxDepth, cid } : damaged
  } catch {
    return damaged
  }
}
