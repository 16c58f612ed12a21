/** The common form of a table row, a JSON record and a line of text, and the meaning of their field names. */
import type { PinRequest } from '../../pin/pin.ts'

export interface Value {
  /** Identifies the field in the whole list: `column 2 (cid)` or `rows.pin.cid`. */
  readonly field: string
  /** The name of the field within its entry: `cid` or `pin.cid`. Empty for a column without a title. */
  readonly key: string
  readonly text: string
  /** The value serves as the name of the pin, although its key does not say so. */
  readonly isLabel?: boolean
  /** `add`: its CIDs are pinned by default, but unpinned only if the field is chosen. `never`: only if it is chosen. */
  readonly byDefault?: 'add' | 'never'
}

export interface Entry {
  /** The line on which the entry, or the JSON value that contains it, begins. */
  readonly line: number
  readonly values: readonly Value[]
  /** Identifies the table or JSON array. An entry without a CID is an error only if its group has CIDs. */
  readonly group: string
  /** `maybe`: the line begins with `#`, but has the form of an entry. */
  readonly comment?: 'yes' | 'maybe' | undefined
  /** The entry describes a pin of a cluster, so its CID can be unpinned whatever its codec. */
  readonly isClusterPin?: boolean | undefined
  readonly options?: PinRequest | undefined
  /** A syntax error. */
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

/** Returns true for a name or a member of a metadata object. A field that is itself called `metadata` is neither. */
export const isDescriptive = ({ key, text, isLabel }: Value): boolean =>
  nameKey.test(key) || metadataKey.test(key) || (isLabel === true && /[ .]/.test(text) && !/\n|:\/\//.test(text))
  || (/^(?:meta|metadata|key_?values)$/i.test(key) && text.startsWith('{'))

/** Returns true for a field that holds peer IDs, which in their older form cannot be told from a CIDv0. */
export const isPeerKey = (key: string): boolean =>
  /(?:^|\.)(?:(?:ipfs[\s_]?|cluster[\s_]?)?peer(?:s|[\s_]?ids?|_map)?|(?:user_)?allocations)(?:\.|$)/i.test(key)

/** Returns the kind of storage detail that a field describes, if any. */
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
/** A date or a flag. Zero dates mean "never". */
const removalValue = /^(?!0000|0001|1970)(?:\d{1,4}[./-]\d|\d{5,13}$|[a-z]{3,9},? (?:[a-z]{3} )?\d|true$|yes$|1$)/i

/** Returns the state that an entry reports for its pin, unless that is an ordinary recursive pin. */
export function stateOf ({ values }: Entry): PinState | undefined {
  let state: PinState | undefined
  for (const { key, text } of values) {
    if (removalKey.test(key) && removalValue.test(text)) return 'unpinned'
    if (stateKey.test(key)) state ??= states.get(text.toLowerCase())
  }
  return state
}

/** Returns true for numbers, dates, media types and the status words that programs print beside a CID. */
export const isNoName = (text: string): boolean =>
  /^(?:[\d\s.,:+/TZ-]*|recursive|direct|indirect|pinned|pinning|queued|failed|true|false|null|pin|[a-z]+\/[\w.+-]+)$/i
    .test(text)
