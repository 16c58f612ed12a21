/** Parses the query parameters of the REST API. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { decodeCid } from '../base/encoding/content-name.ts'
import { parseBool } from '../base/encoding/go/bool.ts'
import { parseDuration } from '../base/encoding/go/duration.ts'
import { nilList } from '../base/encoding/go/nil.ts'
import { isZeroTime, parseGoTime } from '../base/encoding/go/time.ts'
import { addressOfText, peerIdOfText } from '../base/encoding/parse-address.ts'
import type { PinOptions } from '../model/pin/pin.ts'
import { allPinTypes, pinTypeFlag, pinTypes } from '../model/pin/pin.ts'
import type { PinSelection } from '../model/pin/selection.ts'
import type { StatusFilter } from '../model/pin/status.ts'
import { parseStatusFilter } from '../model/pin/status.ts'
import { ownerKey } from './auth/tokens.ts'
import { badRequest, orBadRequest } from './errors.ts'

/** Parses a CID from a path parameter. */
export const cidParameter = (text: string): CID =>
  orBadRequest(() => decodeCid(text), (reason) => `error decoding Cid: ${reason}`)
export const peerParameter = (text: string): PeerId =>
  orBadRequest(() => peerIdOfText(text), (reason) => `error decoding Peer ID: ${reason}`)

const list = (query: URLSearchParams, name: string): readonly string[] =>
  (query.get(name) ?? '').split(',').map((item) => item.trim()).filter((item) => item !== '')

/** Parses a decimal integer within [min, max]. An absent or empty value is 0. */
export function integer (
  query: URLSearchParams,
  name: string,
  min: number,
  max: number,
  message = `parameter ${name} invalid`
): number {
  const text = query.get(name) ?? ''
  if (text === '') return 0
  const value = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN
  if (!(value >= min && value <= max)) throw badRequest(message)
  return value
}

const maxInt = 2 ** 31 - 1
const factor = (query: URLSearchParams, name: string): number => integer(query, name, -maxInt, maxInt)

/** Parses a boolean parameter. Returns undefined if it is absent or empty. */
export function flag (query: URLSearchParams, name: string): boolean | undefined {
  const text = query.get(name) ?? ''
  if (text === '') return undefined
  const value = parseBool(text)
  if (value === undefined) throw badRequest(`parameter ${name} invalid`)
  return value
}

/**
 * Returns true if the query contains `local=true`. Other ways to write a true value are not accepted here, although
 * `/add` accepts them.
 */
export const isLocal = (query: URLSearchParams): boolean => query.get('local') === 'true'

/**
 * Returns the pin's expiry time in Unix ms. If `expire-at` is given, `expire-in` is ignored. This also applies if
 * `expire-at` is Go's zero time, which means that the pin never expires.
 */
function expiry (query: URLSearchParams, now: number): number | undefined {
  const at = query.get('expire-at') ?? ''
  if (at !== '') {
    const time = orBadRequest(
      () => parseGoTime(at),
      () => `expire-at cannot be parsed: ${JSON.stringify(at.slice(0, 64))} is not an RFC 3339 time`
    )
    return isZeroTime(time) ? undefined : time
  }
  const within = query.get('expire-in') ?? ''
  if (within === '') return undefined
  const ms = orBadRequest(() => parseDuration(within), (reason) => `expire-in cannot be parsed: ${reason}`)
  if (ms < 1000) throw badRequest('expire-in duration too short')
  return now + ms
}

/** Parses `user-allocations`, dropping invalid peer IDs. */
function userAllocations (query: URLSearchParams): readonly PeerId[] {
  if ((query.get('user-allocations') ?? '') === '') return nilList
  return list(query, 'user-allocations').flatMap((text) => {
    try {
      return [peerIdOfText(text)]
    } catch {
      return []
    }
  })
}

function origins (query: URLSearchParams): readonly Multiaddr[] {
  const texts = list(query, 'origins')
  if (texts.length === 0) return nilList
  return texts.map((text) => {
    const address = orBadRequest(() => {
      if (!text.startsWith('/')) throw new Error(`failed to parse multiaddr ${JSON.stringify(text)}: must begin with /`)
      return addressOfText(text)
    }, (reason) => `error decoding multiaddress: ${reason}`)
    if (!address.getComponents().some(({ name }) => name === 'p2p')) {
      throw badRequest(`multiaddress does not contain peer ID: ${text}`)
    }
    return address
  })
}

function metadata (query: URLSearchParams): Readonly<Record<string, string>> {
  const found = new Map<string, string>()
  for (const [name, value] of query) {
    const key = name.startsWith('meta-') ? name.slice(5) : ''
    if (key !== '' && !found.has(key)) found.set(key, value)
  }
  return Object.fromEntries([...found].toSorted(([a], [b]) => a < b ? -1 : 1))
}

/** Parses the pin options. `now` is in Unix ms. */
export function pinOptions (query: URLSearchParams, now: number): PinOptions {
  const both = query.get('replication') ?? ''
  const update = query.get('pin-update') ?? ''
  return {
    name: query.get('name') ?? '',
    mode: query.get('mode') === 'direct' ? 'direct' : 'recursive',
    replicationFactorMin: factor(query, both === '' ? 'replication-min' : 'replication'),
    replicationFactorMax: factor(query, both === '' ? 'replication-max' : 'replication'),
    shardSize: integer(query, 'shard-size', 0, Number.MAX_SAFE_INTEGER, 'parameter shard_size is invalid'),
    userAllocations: userAllocations(query),
    expireAt: expiry(query, now),
    metadata: metadata(query),
    pinUpdate: update === ''
      ? undefined
      : orBadRequest(() => decodeCid(update), (reason) => `error decoding update option parameter: ${reason}`),
    origins: origins(query)
  }
}

/**
 * Parses the pin type filter into a bit mask. An empty filter or `all` selects all types. Unknown type names are
 * ignored, but at least one name must be valid.
 */
export function pinTypesFilter (query: URLSearchParams): number {
  const names = list(query, 'filter')
  if (names.length === 0 || names.includes('all')) return allPinTypes
  let types = 0
  for (const name of names) {
    const type = pinTypes.find((known) => known === name)
    if (type !== undefined && type !== 'bad-type') types |= pinTypeFlag(type)
  }
  if (types === 0) throw badRequest('invalid filter value')
  return types
}

export function statusFilter (query: URLSearchParams): StatusFilter {
  const text = query.get('filter') ?? ''
  const filter = parseStatusFilter(text)
  if (text !== '' && filter === 0) throw badRequest('invalid filter value')
  return filter
}

/**
 * Parses the filter and paging parameters of a list; returns undefined if there are none. Invalid parameters are
 * rejected, because ignoring them would list too many pins.
 */
export function pinSelection (query: URLSearchParams): PinSelection | undefined {
  const given = (name: string): string | undefined => query.get(name) || undefined
  const [after, limit, owner] = ['after', 'limit', 'owner'].map(given)
  const entries = metadata(query)
  if (query.has('meta-')) throw badRequest('parameter meta- is missing a key')
  if ((entries[ownerKey] ?? owner) !== owner && owner !== undefined) {
    throw badRequest(`parameters owner and meta-${ownerKey} have different values`)
  }
  const wanted = owner === undefined ? entries : { ...entries, [ownerKey]: owner }
  const selection: PinSelection = {
    name: given('name'),
    namePrefix: given('name-prefix'),
    metadata: Object.keys(wanted).length === 0 ? undefined : wanted,
    after: after === undefined
      ? undefined
      : orBadRequest(() => decodeCid(after), (reason) => `parameter after invalid: ${reason}`),
    limit: limit === undefined ? undefined : integer(query, 'limit', 1, Number.MAX_SAFE_INTEGER)
  }
  return Object.values(selection).some((value) => value !== undefined) ? selection : undefined
}

/**
 * Parses the `cids` parameter, which limits a status list to the given CIDs. An empty item throws instead of being
 * skipped, because skipping could leave no CIDs, and that would select all pins.
 */
export function cidsParameter (query: URLSearchParams): readonly CID[] {
  const text = query.get('cids') ?? ''
  return text === '' ? [] : text.split(',').map((item) => cidParameter(item.trim()))
}

/** Parses the `timeout` of a status request, in ms. */
export function statusTimeout (query: URLSearchParams): number | undefined {
  const text = query.get('timeout') ?? ''
  if (text === '') return undefined
  const ms = orBadRequest(() => parseDuration(text), (reason) => `parameter timeout invalid: ${reason}`)
  if (ms < 1 || ms > 60_000) throw badRequest('parameter timeout must be between 1ms and 1m')
  return ms
}

/** Parses a parameter that must be one of `choices`. An empty value selects the first. */
export function choice<const T extends readonly [string, ...string[]]> (
  query: URLSearchParams,
  name: string,
  choices: T
): T[number] {
  const text = query.get(name) ?? ''
  const found = text === '' ? choices[0] : choices.find((known) => known === text)
  if (found === undefined) throw badRequest(`${name} parameter is invalid`)
  return found
}
