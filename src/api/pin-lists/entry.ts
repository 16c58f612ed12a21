/**
 * Defines `Entry`, the common representation of a table row, a JSON record or a line of text in a pin list, and
 * classifies its fields by name.
 */
import type { PinRequest } from '../../model/pin/pin.ts'

export interface Value {
  /**
   * The full name of the field, which identifies it across the whole list. Examples are `column 2 (cid)` and
   * `rows.pin.cid`.
   */
  readonly field: string
  /** The name of the field within its entry: `cid` or `pin.cid`. Empty for a column without a title. */
  readonly key: string
  readonly text: string
  /** True if this value is used as the pin's name even though its key is not a recognized name field. */
  readonly isLabel?: boolean
  /**
   * Limits how the CIDs in this value may be used. `add` allows them to be pinned but not unpinned, and `never` means
   * that they are ignored. The limit does not apply if the user selects this field explicitly.
   */
  readonly byDefault?: 'add' | 'never'
}

export interface Entry {
  /** The line on which the entry, or the JSON value that contains it, begins. */
  readonly line: number
  readonly values: readonly Value[]
  /**
   * Identifies the table or JSON array that contains the entry. An entry without a CID is an error only if other
   * entries in the same group have CIDs.
   */
  readonly group: string
  /** True if the entry is invalid JSON. */
  readonly isSyntaxError?: boolean | undefined
  /**
   * Whether the entry is commented out. `maybe` means that the line begins with `#` but otherwise looks like an entry.
   */
  readonly comment?: 'yes' | 'maybe' | undefined
  /**
   * True if the entry comes from a pin listing that a cluster produced. Such an entry's CID may be unpinned whatever
   * its codec is.
   */
  readonly isClusterPin?: boolean | undefined
  readonly options?: PinRequest | undefined
  /** The error message if the entry could not be parsed. */
  readonly error?: string | undefined
}

const mainCidKey =
  /^(?:(?:pin|value)\.)?(?:(?:root|content|ipfs)?[\s_-]?cid|root|(?:ipfs[\s_-]?(?:pin[\s_-]?)?)?hash)$/i
const otherCidKey = /(?:^|[\s._-])(?:cids?|CIDs?|Cids?|[Hh]ash|HASH|ipfs|IPFS)$|[a-z](?:Cid|CID|Hash)$/
const nameKey =
  /^(?:(?:pin|metadata|meta|value|pinataMetadata)\.)?(?:(?:file|pin|datei|content)?[\s._-]*name|title|label|nom|nombre|nome|titel|titre|titulo|título|bezeichnung)$/i
const metadataKey = /(?:^|\.)(?:meta|metadata|pinataMetadata|key_?values)\.|^pin_update$/i

export const isMainCidKey = (key: string): boolean => mainCidKey.test(key)
export const isCidKey = (key: string): boolean => mainCidKey.test(key) || otherCidKey.test(key)
export const isNameKey = (key: string): boolean => nameKey.test(key)

/**
 * Returns true if the value is the pin's name or part of its metadata. The value of a field named `metadata` counts as
 * metadata only if it starts with `{`.
 */
export const isDescriptive = ({ key, text, isLabel }: Value): boolean =>
  nameKey.test(key) || metadataKey.test(key) || (isLabel === true && /[ .]/.test(text) && !/\n|:\/\//.test(text))
  || (/^(?:meta|metadata|key_?values)$/i.test(key) && text.startsWith('{'))

/**
 * Returns true if the field name indicates peer IDs. The name is needed because legacy peer IDs (`Qm…`) look exactly
 * like a CIDv0.
 */
export const isPeerKey = (key: string): boolean =>
  /(?:^|\.)(?:(?:ipfs[\s_]?|cluster[\s_]?)?peer(?:s|[\s_]?ids?|_map)?|(?:user_)?allocations)(?:\.|$)/i.test(key)

/**
 * Returns `shard` or `deal` if the field name refers to shards or Filecoin deals, and undefined for any other field.
 */
export const storageKindOf = (key: string): 'shard' | 'deal' | undefined =>
  /(?:^|\.)shards?(?:\.|$)/i.test(key) ? 'shard' : /(?:^|\.)deals\./i.test(key) ? 'deal' : undefined

export type PinState = 'indirect' | 'unpinned' | 'shard' | 'direct'

const states: ReadonlyMap<string, PinState> = new Map([
  ['indirect', 'indirect'],
  ['unpinned', 'unpinned'],
  ['deleted', 'unpinned'],
  ['shard-pin', 'shard'],
  ['clusterdag-pin', 'shard'],
  ['direct', 'direct']
])
const stateKey = /^(?:pin[\s._]?)?(?:type|status|state)$/i
const removalKey = /^(?:date[\s_]?|is[\s_]?)?(?:unpinned|deleted)(?:[\s_]?(?:at|on|date))?$/i
/**
 * Matches a date or a true flag in an "unpinned" or "deleted" field. Does not match zero dates (year 0000, 0001 or
 * 1970), which mean that the pin was never removed.
 */
const removalValue = /^(?!0000|0001|1970)(?:\d{1,4}[./-]\d|\d{5,13}$|[a-z]{3,9},? (?:[a-z]{3} )?\d|true$|yes$|1$)/i

/** Returns the pin state given in the entry's fields, or undefined for an ordinary recursive pin. */
export function stateOf ({ values }: Entry): PinState | undefined {
  let state: PinState | undefined
  for (const { key, text } of values) {
    if (removalKey.test(key) && removalValue.test(text)) return 'unpinned'
    if (stateKey.test(key)) state ??= states.get(text.toLowerCase())
  }
  return state
}

/**
 * Returns true if the text is unlikely to be a pin name: a number, a date, a media type, or a status word that programs
 * print next to a CID.
 */
export const isUnlikelyName = (text: string): boolean =>
  /^(?:[\d\s.,:+/TZ-]*|recursive|direct|indirect|pinned|pinning|queued|failed|true|false|null|pin|[a-z]+\/[\w.+-]+)$/i
    .test(text)
