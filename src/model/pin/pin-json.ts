/** The JSON form of a pin, used by the REST API and `state export`. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import { cidOfBytes } from '../../base/encoding/cid-bytes.ts'
import { plainCid } from '../../base/encoding/content-name.ts'
import { stringifyGo } from '../../base/encoding/go/json.ts'
import { nilList, nilMap } from '../../base/encoding/go/nil.ts'
import { formatGoTime, isZeroTime, parseGoTime } from '../../base/encoding/go/time.ts'
import { peerIdOfText } from '../../base/encoding/parse-address.ts'
import { multiaddrFromText, peerIdFromText } from '../../base/encoding/peer-ids.ts'
import { InvalidValueError } from '../../base/errors.ts'
import { textBytes } from './keys.ts'
import type { PinSummary } from './pin-info.ts'
import { compareText } from './pin-proto.ts'
import { depthOf, modeOf, type Pin, type PinMode, type PinType, pinTypes } from './pin.ts'

/** A pin in JSON form, with the fields in output order. */
export interface PinJson {
  readonly replication_factor_min: number
  readonly replication_factor_max: number
  readonly name: string
  readonly mode: PinMode
  readonly shard_size: number
  readonly user_allocations: readonly string[] | null
  readonly expire_at: string
  readonly metadata: Readonly<Record<string, string>> | null
  readonly pin_update: string | null
  readonly origins: readonly string[] | null
  readonly cid: string
  readonly type: PinType
  readonly allocations: readonly string[] | null
  readonly max_depth: number
  readonly reference: string | null
  readonly timestamp: string
}

const texts = (list: ReadonlyArray<{ toString: () => string }>): readonly string[] | null =>
  list === nilList ? null : list.map(String)

/**
 * Returns true if the string can be parsed as a multiaddr. Some binary multiaddrs convert to strings that cannot be
 * parsed, and one such address would make the listing of all pins fail.
 */
function isAddress (text: string): boolean {
  try {
    multiaddrFromText(text)
    return true
  } catch {
    return false
  }
}

/** Encodes metadata with keys in byte order, as Go encodes maps. Go's nil becomes null. */
export function metadataToJson (metadata: Readonly<Record<string, string>>): Readonly<Record<string, string>> | null {
  if (metadata === nilMap) return null
  const entries = Object.entries(metadata)
  return entries.length < 2 ? metadata : Object.fromEntries(entries.toSorted(([a], [b]) => compareText(a, b)))
}

/** Converts a pin for `stringifyGo`, with all fields in the Go implementation's order. */
export const pinToJson = (pin: Pin): PinJson => ({
  replication_factor_min: pin.replicationFactorMin,
  replication_factor_max: pin.replicationFactorMax,
  name: pin.name,
  mode: pin.mode,
  shard_size: pin.shardSize,
  user_allocations: texts(pin.userAllocations),
  expire_at: formatGoTime(pin.expireAt),
  metadata: metadataToJson(pin.metadata),
  pin_update: pin.pinUpdate?.toString() ?? null,
  origins: texts(pin.origins)?.filter(isAddress) ?? null,
  cid: pin.cid.toString(),
  type: pin.type,
  allocations: texts(pin.allocations),
  // Report every negative depth as -1. All negative depths mean a recursive pin, but clients expect -1.
  max_depth: Math.max(-1, pin.maxDepth),
  reference: pin.reference?.toString() ?? null,
  timestamp: formatGoTime(pin.timestamp)
})

const wholeSeconds = (ms: number | undefined): number | undefined =>
  ms === undefined || ms < 1000 ? undefined : ms - ms % 1000

/**
 * Returns the pin as it would be read back from the pinset. Fields that are not stored are reset, and nil `origins` and
 * `allocations` become empty lists.
 */
export const asStored = (pin: Pin): Pin => ({
  ...pin,
  mode: modeOf(pin.maxDepth),
  userAllocations: nilList,
  expireAt: wholeSeconds(pin.expireAt),
  metadata: Object.keys(pin.metadata).length === 0 ? nilMap : pin.metadata,
  origins: pin.origins === nilList ? [] : pin.origins,
  allocations: pin.allocations === nilList ? [] : pin.allocations,
  timestamp: wholeSeconds(pin.timestamp)
})

const textEncoder = new TextEncoder()

/**
 * Encodes a pin as one JSON line for a listing or export, without the newline. With `fromState`, the line contains only
 * the data that the pinset stores.
 */
export const encodePinLine = (pin: Pin, { fromState = false }: { readonly fromState?: boolean } = {}): Uint8Array =>
  textEncoder.encode(stringifyGo(pinToJson(fromState ? asStored(pin) : pin)))

const textDecoder = new TextDecoder()
const comma = 0x2c

/** Parses lines produced by `encodePinLine`, with a single decode and `JSON.parse` call for all of them. */
export function parseLines (lines: readonly Uint8Array[]): readonly PinJson[] {
  const all = new Uint8Array(lines.reduce((length, line) => length + line.length + 1, 1))
  let at = 0
  for (const line of lines) {
    all[at++] = comma
    all.set(line, at)
    at += line.length
  }
  all[0] = 0x5b
  all[at++] = 0x5d
  return lines.length === 0 ? [] : JSON.parse(textDecoder.decode(all.subarray(0, at))) as readonly PinJson[]
}

/**
 * Extracts the pin fields of a status response from a pin's stored JSON. `now` (Unix ms) is used if the pin has no
 * timestamp. This function validates less than `pinFromJson`, because one listing may call it millions of times.
 */
export const summaryOfPinJson = (pin: PinJson, now: number): PinSummary => ({
  cid: cidOfBytes(textBytes(pin.cid)),
  name: pin.name,
  allocations: pin.allocations?.map(peerIdFromText) ?? nilList,
  origins: pin.origins?.filter(isAddress).map(multiaddrFromText) ?? nilList,
  created: timeOfPinJson(pin) ?? now,
  metadata: pin.metadata ?? nilMap
})

const unset = formatGoTime(undefined)
export const timeOfPinJson = ({ timestamp }: PinJson): number | undefined =>
  timestamp === unset ? undefined : Date.parse(timestamp)

type Fields = Readonly<Record<string, unknown>>

/**
 * Converts parsed JSON to a pin. Throws InvalidValueError naming the invalid field. Unknown fields are ignored, and
 * `null` counts as absent.
 */
export function pinFromJson (value: unknown): Pin {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new InvalidValueError('pin', 'not an object')
  }
  const fields = value as Fields
  const mode: PinMode = stringField(fields, 'mode') === 'direct' ? 'direct' : 'recursive'
  const cid = cidField(fields, 'cid')
  if (cid === undefined) throw new InvalidValueError('cid', 'missing')
  return {
    replicationFactorMin: integerField(fields, 'replication_factor_min', { min: -(2 ** 31), max: 2 ** 31 - 1 }) ?? 0,
    replicationFactorMax: integerField(fields, 'replication_factor_max', { min: -(2 ** 31), max: 2 ** 31 - 1 }) ?? 0,
    name: stringField(fields, 'name') ?? '',
    mode,
    shardSize: integerField(fields, 'shard_size', { min: 0, max: Number.MAX_SAFE_INTEGER }) ?? 0,
    userAllocations: listField(fields, 'user_allocations', peerIdOfText),
    expireAt: timeField(fields, 'expire_at'),
    metadata: metadataField(fields),
    pinUpdate: cidField(fields, 'pin_update'),
    origins: listField(fields, 'origins', parseMultiaddr),
    cid,
    type: typeField(fields),
    allocations: listField(fields, 'allocations', peerIdOfText),
    maxDepth: integerField(fields, 'max_depth', { min: -1, max: 2 ** 31 - 1 }) ?? depthOf(mode),
    reference: cidField(fields, 'reference'),
    timestamp: timeField(fields, 'timestamp')
  }
}

function stringField (fields: Fields, name: string): string | undefined {
  const value = fields[name] ?? undefined
  if (value !== undefined && typeof value !== 'string') throw new InvalidValueError(name, 'not a string')
  return value
}

function integerField (fields: Fields, name: string, { min, max }: { min: number, max: number }): number | undefined {
  const value = fields[name] ?? undefined
  if (value === undefined) return undefined
  if (typeof value !== 'number' || !Number.isInteger(value)) throw new InvalidValueError(name, 'not an integer')
  if (value < min || value > max) throw new InvalidValueError(name, 'out of range')
  return value
}

function listField<T> (fields: Fields, name: string, parse: (text: string) => T): readonly T[] {
  const value = fields[name] ?? undefined
  if (value === undefined) return nilList
  if (!Array.isArray(value)) throw new InvalidValueError(name, 'not a list')
  return value.map((item: unknown) => {
    if (typeof item !== 'string') throw new InvalidValueError(name, 'not a list of strings')
    return parsed(name, item, parse)
  })
}

function parsed<T> (name: string, text: string, parse: (text: string) => T): T {
  try {
    return parse(text)
  } catch (error) {
    throw new InvalidValueError(name, `${JSON.stringify(text.slice(0, 128))}: ${errorText(error)}`, { cause: error })
  }
}

const parseMultiaddr = (text: string): Multiaddr => {
  if (!text.startsWith('/')) throw new Error('multiaddr must begin with /')
  return multiaddrFromText(text)
}

function cidField (fields: Fields, name: string): CID | undefined {
  const text = stringField(fields, name)
  return text === undefined || text === '' ? undefined : parsed(name, text, plainCid)
}

function typeField (fields: Fields): PinType {
  const text = stringField(fields, 'type')
  if (text === undefined) return 'pin'
  const type = pinTypes.find((known) => known === text)
  if (type === undefined) throw new InvalidValueError('type', `${JSON.stringify(text.slice(0, 64))} is not a pin type`)
  return type
}

function timeField (fields: Fields, name: string): number | undefined {
  const text = stringField(fields, name)
  if (text === undefined) return undefined
  const ms = parseGoTime(text, name)
  return isZeroTime(ms) ? undefined : ms
}

function metadataField (fields: Fields): Readonly<Record<string, string>> {
  const value = fields['metadata'] ?? undefined
  if (value === undefined) return nilMap
  if (typeof value !== 'object' || Array.isArray(value)) throw new InvalidValueError('metadata', 'not an object')
  for (const [key, text] of Object.entries(value)) {
    if (typeof text !== 'string') {
      throw new InvalidValueError('metadata', `${JSON.stringify(key.slice(0, 64))} is not a string`)
    }
  }
  return value as Readonly<Record<string, string>>
}
