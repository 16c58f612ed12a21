/** The types of configuration values. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { errorText } from '../../base/component.ts'
import { parseBool } from '../../base/encoding/go/bool.ts'
import { formatDuration, parseDuration } from '../../base/encoding/go/duration.ts'
import { isObject } from '../../base/encoding/object-fields.ts'
import { checkIdCharacters, peerIdOfText } from '../../base/encoding/parse-address.ts'
import { rateRule, readRate } from '../../base/input/rate.ts'
import { readSize, sizeProblem } from '../../base/input/size.ts'
import type { Json } from '../json.ts'
import type { Kind } from './schema.ts'
import { typeName } from './schema.ts'

const expected = (what: string, value: Json): Error => new Error(`expected ${what}, found ${typeName(value)}`)
const same = (text: string): Json => text

const asText = (value: Json): string => {
  if (typeof value !== 'string') throw expected('a string', value)
  return value
}
const asList = (value: Json): readonly Json[] => {
  if (!Array.isArray(value)) throw expected('a list', value)
  return value as readonly Json[]
}
const commaList = (text: string): Json => text.split(',').map((part) => part.trim()).filter((part) => part !== '')

/** Properties and methods shared by all list-valued configuration types. */
const listBehavior = {
  fromEnvironment: commaList,
  isZero: (value: readonly unknown[]) => value.length === 0,
  emptyVariable: 'taken'
} as const

export const textKind: Kind<string> = {
  expected: 'a string',
  decode: asText,
  encode: (value) => value,
  fromEnvironment: same,
  isZero: (value) => value === '',
  emptyVariable: 'taken'
}

export const flagKind: Kind<boolean> = {
  expected: 'true or false',
  decode: (value) => {
    if (typeof value !== 'boolean') throw expected('true or false', value)
    return value
  },
  encode: (value) => value,
  // Accepts the same values as Go's strconv.ParseBool.
  fromEnvironment: (text) => {
    const value = parseBool(text)
    if (value === undefined) throw new Error('expected true or false')
    return value
  },
  isZero: (value) => !value
}

export const integerKind: Kind<number> = {
  expected: 'an integer',
  decode: (value) => {
    if (typeof value !== 'number') throw expected('an integer', value)
    if (!Number.isSafeInteger(value)) throw new Error('expected an integer')
    return value
  },
  encode: (value) => value,
  fromEnvironment: (text) => {
    if (!/^[+-]?\d+$/.test(text)) throw new Error('expected an integer')
    return Number(text)
  },
  isZero: (value) => value === 0
}

export const numberKind: Kind<number> = {
  expected: 'a number',
  decode: (value) => {
    if (typeof value !== 'number') throw expected('a number', value)
    if (!Number.isFinite(value)) throw new Error('the number is too large')
    return value
  },
  encode: (value) => value,
  fromEnvironment: (text) => {
    if (!/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d{1,3})?$/i.test(text)) throw new Error('expected a number')
    return Number(text)
  },
  isZero: (value) => value === 0
}

/** A duration in ms, written in Go's syntax. An empty string is the zero value. */
export const durationKind: Kind<number> = {
  expected: 'a duration such as "1m30s"',
  decode: (value) => {
    if (typeof value !== 'string') throw expected('a duration such as "1m30s"', value)
    if (value === '') return Number.NaN
    try {
      return parseDuration(value)
    } catch (error) {
      throw new Error(`${JSON.stringify(value.slice(0, 64))} is not a duration such as "1m30s"`, { cause: error })
    }
  },
  encode: (value) => formatDuration(value),
  fromEnvironment: same,
  isZero: (value) => value === 0,
  emptyVariable: 'kept'
}

/** Escapes a Unix socket path. The file stores it unescaped, but the multiaddr library requires escaping. */
const escapedUnix = (text: string): string =>
  text.startsWith('/unix/') && !/^\/unix\/%2f/i.test(text)
    ? `/unix/${encodeURIComponent(text.slice('/unix'.length).replace(/^\/+/, '/'))}`
    : text
/** Formats a multiaddr for the configuration file, with Unix socket paths unescaped. */
export const multiaddrText = (address: Multiaddr): string => {
  const text = address.toString()
  return text.startsWith('/unix/') ? `/unix${decodeURIComponent(text.slice('/unix/'.length))}` : text
}
const multiaddrOf = (text: string): Multiaddr => {
  // Reject an empty string here, because the multiaddr library would accept it.
  if (text === '') throw new Error('expected a multiaddress, found an empty string')
  try {
    const address = multiaddr(escapedUnix(text))
    for (const { name, value = '' } of address.getComponents()) if (name === 'p2p') checkIdCharacters(value)
    return address
  } catch (error) {
    throw new Error(`${JSON.stringify(text)} is not a multiaddress: ${errorText(error)}`, { cause: error })
  }
}
export const multiaddrKind: Kind<Multiaddr> = {
  expected: 'a multiaddress',
  decode: (value) => multiaddrOf(asText(value)),
  encode: multiaddrText,
  fromEnvironment: same,
  isZero: () => false,
  emptyVariable: 'kept'
}

/** A multiaddr or a list of multiaddrs. A single element is written as a plain string. */
export const stringsOfMultiaddrs: Kind<readonly Multiaddr[]> = {
  expected: 'a multiaddress or a list of multiaddresses',
  decode: (value) =>
    (typeof value === 'string' ? value === '' ? [] : [value] : asList(value)).map((item) => multiaddrOf(asText(item))),
  encode: (value) => value.length === 1 && value[0] !== undefined ? multiaddrText(value[0]) : value.map(multiaddrText),
  ...listBehavior
}
export const multiaddrList: Kind<readonly Multiaddr[]> = {
  ...stringsOfMultiaddrs,
  expected: 'a list of multiaddresses',
  decode: (value) => asList(value).map((item) => multiaddrOf(asText(item))),
  encode: (value) => value.map(multiaddrText)
}

export const textList: Kind<readonly string[]> = {
  expected: 'a list of strings',
  decode: (value) => asList(value).map(asText),
  encode: (value) => value,
  ...listBehavior
}

export const peerList: Kind<readonly PeerId[]> = {
  expected: 'a list of peer IDs',
  decode: (value) => asList(value).map(asText).map((item) => {
    try {
      return peerIdOfText(item)
    } catch {
      throw new Error(`${JSON.stringify(item)} is not a peer ID`)
    }
  }),
  encode: (value) => value.map((peer) => peer.toString()),
  ...listBehavior
}

export type TrustedPeers = '*' | readonly PeerId[]
/** A list of peer IDs. A `*` anywhere in the list trusts every peer. */
export const trustedPeersKind: Kind<TrustedPeers> = {
  ...peerList,
  expected: 'a list of peer IDs, or ["*"]',
  decode: (value) => asList(value).map(asText).includes('*') ? '*' : peerList.decode(value),
  encode: (value) => value === '*' ? ['*'] : peerList.encode(value)
}

const pairs = (text: string): ReadonlyArray<readonly [string, string]> =>
  text.split(',').filter((part) => part.trim() !== '').map((part) => {
    const at = part.indexOf(':')
    if (at < 0) throw new Error('expected key:value pairs, separated by commas')
    return [part.slice(0, at).trim(), part.slice(at + 1)] as const
  })
const sorted = <T>(entries: ReadonlyArray<readonly [string, T]>): Record<string, T> =>
  Object.fromEntries(entries.toSorted(([a], [b]) => a < b ? -1 : 1))

/** A string map. Keys are written in sorted order, as Go does. */
export const textMap: Kind<Readonly<Record<string, string>>> = {
  expected: 'an object of strings',
  decode: (value) => {
    if (!isObject(value)) throw expected('an object of strings', value)
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, asText(item)]))
  },
  encode: (value) => sorted(Object.entries(value)),
  fromEnvironment: (text) => Object.fromEntries(pairs(text)),
  isZero: (value) => Object.keys(value).length === 0,
  emptyVariable: 'taken'
}

export const headersMap: Kind<Readonly<Record<string, readonly string[]>>> = {
  expected: 'an object of lists of strings',
  decode: (value) => {
    if (!isObject(value)) throw expected('an object of lists of strings', value)
    return Object.fromEntries(Object.entries(value).map(([key, items]) => [key, asList(items).map(asText)]))
  },
  encode: (value) => sorted(Object.entries(value)),
  fromEnvironment: (text) => Object.fromEntries(pairs(text).map(([key, value]) => [key, [value]])),
  isZero: (value) => Object.keys(value).length === 0,
  emptyVariable: 'taken'
}

/** Maps user names to passwords. null disables authentication. */
export const credentialsKind: Kind<Readonly<Record<string, string>> | null> = {
  expected: 'an object of passwords by user name, or null',
  decode: (value) => value === null ? null : textMap.decode(value),
  encode: (value) => value === null ? null : textMap.encode(value),
  fromEnvironment: (text) => textMap.fromEnvironment(text),
  isZero: (value) => value === null,
  emptyVariable: 'taken'
}

const units = [['TB', 1e12], ['GB', 1e9], ['MB', 1e6], ['KB', 1e3]] as const
const bytesOf = (text: string): number => {
  const bytes = readSize(text)
  if (bytes === undefined) throw new Error(sizeProblem(text) ?? 'expected a size such as "10GB" or "512MiB"')
  return bytes
}
const sizeText = (bytes: number): string => {
  for (const [unit, size] of units) if (bytes >= size && bytes % size === 0) return `${bytes / size}${unit}`
  return `${bytes}B`
}
/** A size in bytes, written as a string with a unit, like kubo's StorageMax. */
export const sizeKind: Kind<number> = {
  expected: 'a size such as "10GB"',
  decode: (value) => typeof value === 'number' ? integerKind.decode(value) : bytesOf(asText(value)),
  encode: sizeText,
  fromEnvironment: same,
  isZero: (value) => value === 0
}

/** A bandwidth limit in bytes per second. */
export const rateKind: Kind<number> = {
  ...sizeKind,
  expected: 'a rate such as "1MB/s"',
  decode: (value) => {
    const rate = readRate(value)
    if (rate === undefined) throw new Error(rateRule(value))
    return rate
  },
  encode: (rate) => rate === 0 ? 'off' : `${sizeText(rate)}/s`
}

export const oneOf = <const T extends string>(...choices: readonly T[]): Kind<T> => ({
  expected: choices.join(' or '),
  decode: (value) => {
    const found = choices.find((choice) => choice === value)
    if (found === undefined) throw new Error(`must be ${choices.map((choice) => `"${choice}"`).join(' or ')}`)
    return found
  },
  encode: (value) => value,
  fromEnvironment: same,
  isZero: () => false
})

/** Any JSON value, preserved without being interpreted. */
export const anyKind: Kind<Json> = {
  expected: 'any JSON value',
  decode: (value) => value,
  encode: (value) => value,
  fromEnvironment: () => {
    throw new Error('this key cannot be set with an environment variable: set it in service.json')
  },
  isZero: (value) => value === null,
  emptyVariable: 'kept'
}
