/**
 * Decodes the values of the CRDT or Raft log as pins. Also derives each pin's JSON line and index entries, which are
 * used to list pins.
 */
import { keyToCid } from '../../model/pin/keys.ts'
import { encodePinLine } from '../../model/pin/pin-json.ts'
import { decodePin } from '../../model/pin/pin-proto.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { pinTypes } from '../../model/pin/pin.ts'
import type { View } from '../records/view.ts'

/** Maximum length of an encoded name in an index key. Longer names are truncated, and compared in full on read. */
const maxNameLength = 256

/** Decodes a value as a pin. Returns undefined if it is invalid, so that listings skip it. */
export function pinOf (key: string, value: Uint8Array): Pin | undefined {
  try {
    return decodePin(value, { cid: keyToCid(key) })
  } catch {
    return undefined
  }
}

/**
 * Pads an expiry time in seconds to twelve digits, so that index keys sort by time. Twelve digits fit any expiry that a
 * pin's JSON can express.
 */
const expiryText = (seconds: number): string => String(seconds).padStart(12, '0')

/** Returns the index range of pins that expire before `now` (Unix ms). `indexes` is the key prefix of the indexes. */
export const expiredRange = (indexes: string, now: number): { readonly gte: string, readonly lt: string } => ({
  gte: `${indexes}e/`,
  lt: `${indexes}e/${expiryText(Math.max(0, Math.ceil(now / 1000)))}`
})

/** Returns the index key prefix for pins of this type. Ordinary pins (type `pin`) are not indexed by type. */
export const typePrefix = (type: number): string => `t/${type}/`

/** Returns the index key prefix for all pin names that start with `beginning`. The index is sorted by name. */
export const beginningPrefix = (beginning: string): string =>
  `n/${encodeURIComponent(beginning.toWellFormed()).slice(0, maxNameLength)}`

/**
 * Returns the index key prefix for pins with this exact name. Long names are truncated in the index, so other names may
 * share the prefix.
 */
export const namePrefix = (name: string): string => `${beginningPrefix(name)}/`

/**
 * Returns the keys under which a pin is indexed by expiry time, type and name. Each has the form `<index
 * prefix>/<encoded CID>`.
 */
function indexEntries (key: string, pin: Pin): readonly string[] {
  const entries: string[] = []
  if (pin.expireAt !== undefined) entries.push(`e/${expiryText(Math.floor(pin.expireAt / 1000))}${key}`)
  if (pin.type !== 'pin') entries.push(typePrefix(pinTypes.indexOf(pin.type)) + key.slice(1))
  if (pin.name !== '') entries.push(namePrefix(pin.name) + key.slice(1))
  return entries
}

/** Extracts the pin's key from the end of an index entry. */
export const keyOfEntry = (entry: string): string => entry.slice(entry.lastIndexOf('/'))

export const pinView: View<Pin> = {
  // Version 2 of the stored listing data always has CIDs and origin addresses in canonical form. Version 1 could keep
  // them as the user entered them.
  version: 2,
  read: pinOf,
  part: (pin) => ({ tag: pinTypes.indexOf(pin.type), bytes: encodePinLine(pin, { fromState: true }) }),
  entries: indexEntries
}
