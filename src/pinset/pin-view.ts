/**
 * Reads a value of the log as a pin, and makes what listings need of it: its JSON line, and its names in the indexes.
 */
import { keyToCid } from '../pin/keys.ts'
import { encodePinLine } from '../pin/pin-json.ts'
import { decodePin } from '../pin/pin-proto.ts'
import type { Pin } from '../pin/pin.ts'
import { pinTypes } from '../pin/pin.ts'
import type { View } from '../records/view.ts'

/** Characters of an encoded name in its index key; longer ones share an entry and are compared on read. */
const maxNameLength = 256

/** The pin that a value describes; undefined when it is none. Listings then skip it. */
export function pinOf (key: string, value: Uint8Array): Pin | undefined {
  try {
    return decodePin(value, { cid: keyToCid(key) })
  } catch {
    return undefined
  }
}

/** Twelve digits hold every expiry that a line can print. */
const expiryText = (seconds: number): string => String(seconds).padStart(12, '0')

/** Range of the index of expiries before `now` (unix ms); `indexes` is where the indexes lie. */
export const expiredRange = (indexes: string, now: number): { readonly gte: string, readonly lt: string } => ({
  gte: `${indexes}e/`,
  lt: `${indexes}e/${expiryText(Math.max(0, Math.ceil(now / 1000)))}`
})

/** Prefix of the index of a pin type; plain pins are in none. */
export const typePrefix = (type: number): string => `t/${type}/`

/** Prefix of the index entries of names with this beginning. The entries are in the order of names. */
export const beginningPrefix = (beginning: string): string =>
  `n/${encodeURIComponent(beginning.toWellFormed()).slice(0, maxNameLength)}`

/** Prefix of the index of names equal to `name`, or equal to it in their first characters. */
export const namePrefix = (name: string): string => `${beginningPrefix(name)}/`

/** Each ends with its key, which begins with the last slash. */
function indexEntries (key: string, pin: Pin): readonly string[] {
  const entries: string[] = []
  if (pin.expireAt !== undefined) entries.push(`e/${expiryText(Math.floor(pin.expireAt / 1000))}${key}`)
  if (pin.type !== 'pin') entries.push(typePrefix(pinTypes.indexOf(pin.type)) + key.slice(1))
  if (pin.name !== '') entries.push(namePrefix(pin.name) + key.slice(1))
  return entries
}

/** The key at the end of an index entry. */
export const keyOfEntry = (entry: string): string => entry.slice(entry.lastIndexOf('/'))

export const pinView: View<Pin> = {
  // Version 1 could store a CID or an origin as it was typed. Version 2 always prints them from their bytes.
  version: 2,
  read: pinOf,
  part: (pin) => ({ tag: pinTypes.indexOf(pin.type), bytes: encodePinLine(pin, { fromState: true }) }),
  entries: indexEntries
}
