/** Schemas that encode and decode each type as msgpack, compatible with Go's codec. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { errorText } from '../../component.ts'
import { DecodeError } from '../../errors.ts'
import { cidOfBytes } from '../cid-bytes.ts'
import { nilList, nilMap } from '../go/nil.ts'
import { maxTime, zeroTime } from '../go/time.ts'
import { multiaddrFromBytes, peerIdFromBytes, peerIdToBytes } from '../peer-ids.ts'
import { Reader } from './reader.ts'
import { Writer } from './writer.ts'

/** The msgpack codec for one type. */
export interface Schema<T> {
  readonly write: (writer: Writer, value: T) => void
  readonly read: (reader: Reader) => T
  /** The value to use if the input is nil or the field is absent. If `zero` is not set, the value is required. */
  readonly zero?: { readonly value: T }
  /**
   * Checks whether the value is Go's zero value for this type. Struct fields with a zero value are omitted, as with
   * Go's `omitempty`.
   */
  readonly isZero: (value: T) => boolean
}

const never = (): boolean => false
const writer = new Writer()

/** Encodes one value. */
export function encode<T> (schema: Schema<T>, value: T): Uint8Array {
  writer.reset()
  schema.write(writer, value)
  return writer.take()
}

/**
 * Encodes one value as a list of buffers. Large byte arrays are not copied, so they must not change until they are
 * sent.
 */
export function encodeParts<T> (schema: Schema<T>, value: T): readonly Uint8Array[] {
  writer.reset()
  schema.write(writer, value)
  return writer.takeParts()
}

/** Encodes a value and prepends `prefix`, so that a message header and its body end up in one buffer. */
export function encodeAfter<T> (prefix: Uint8Array, schema: Schema<T>, value: T): Uint8Array {
  writer.reset()
  writer.raw(prefix)
  schema.write(writer, value)
  return writer.take()
}

/** Decodes exactly one value. Throws DecodeError if the input is invalid or has trailing bytes. */
export function decode<T> (schema: Schema<T>, bytes: Uint8Array): T {
  const reader = new Reader(bytes)
  const value = schema.read(reader)
  if (reader.remaining > 0) throw new DecodeError(`msgpack: ${reader.remaining} trailing bytes`)
  return value
}

function simple<T> (zero: T, write: (writer: Writer, value: T) => void, read: (reader: Reader) => T): Schema<T> {
  return {
    zero: { value: zero },
    write,
    read: (reader) => reader.nil() ? zero : read(reader),
    isZero: (value) => value === zero
  }
}

const noBytes = new Uint8Array(0)

export const str = simple('', (to, value: string) => {
  to.str(value)
}, (from) => from.str())
/** A signed integer in the safe integer range. */
export const int = simple(0, (to, value: number) => {
  to.int(value)
}, (from) => from.int())
export const uint = simple(0, (to, value: number) => {
  to.uint(value)
}, (from) => from.uint())
export const int64 = simple(0n, (to, value: bigint) => {
  to.bigInt(value)
}, (from) => from.bigInt())
export const uint64 = simple(0n, (to, value: bigint) => {
  to.bigUint(value)
}, (from) => from.bigUint())
export const bool = simple(false, (to, value: boolean) => {
  to.bool(value)
}, (from) => from.bool())
/** A byte array. The decoded value is a view into the message, not a copy. */
export const bytes: Schema<Uint8Array> = {
  zero: { value: noBytes },
  write: (to, value) => {
    to.bytes(value)
  },
  read: (from) => from.nil() ? noBytes : from.bytes(),
  isZero: (value) => value.length === 0
}

/**
 * A time in Unix ms. Go's zero time is represented by `zeroTime`. Encoding keeps fractions of a millisecond, but
 * decoding drops them.
 */
export const time: Schema<number> = {
  zero: { value: zeroTime },
  isZero: (value) => value === zeroTime,
  write: (to, value) => {
    const seconds = Math.floor(value / 1000)
    if (value === zeroTime) to.nil()
    else to.time(seconds, Math.round((value - seconds * 1000) * 1e6))
  },
  read: (from) => {
    if (from.nil()) return zeroTime
    const { seconds, nanoseconds } = from.time()
    if (nanoseconds > 999_999_999 || seconds * 1000 < zeroTime || seconds * 1000 > maxTime) {
      throw new DecodeError('msgpack: time out of range')
    }
    return seconds * 1000 + Math.floor(nanoseconds / 1e6)
  }
}

export const cid: Schema<CID> = {
  isZero: never,
  write: (to, value) => {
    to.bytes(value.bytes)
  },
  read: (from) => {
    // Copy the bytes, because the CID outlives the message buffer.
    const binary = from.bytes().slice()
    try {
      return cidOfBytes(binary)
    } catch (error) {
      throw new DecodeError(`msgpack: invalid CID: ${errorText(error)}`, { cause: error })
    }
  }
}
export const peerId: Schema<PeerId> = {
  isZero: never,
  write: (to, value) => {
    to.bytes(peerIdToBytes(value))
  },
  read: (from) => peerIdFromBytes(from.bytes())
}
export const multiaddr: Schema<Multiaddr> = {
  isZero: never,
  write: (to, value) => {
    to.bytes(value.bytes)
  },
  read: (from) => multiaddrFromBytes(from.bytes())
}

/** Makes a value optional. Undefined is encoded as nil or omitted. */
export const optional = <T>(schema: Schema<T>): Schema<T | undefined> => ({
  zero: { value: undefined },
  isZero: (value) => value === undefined || schema.isZero(value),
  write: (to, value) => {
    if (value === undefined) to.nil()
    else schema.write(to, value)
  },
  read: (from) => from.nil() ? undefined : schema.read(from)
})

/** Maps a schema to another TypeScript type with the same wire format. */
export const mapped = <Wire, T>(
  schema: Schema<Wire>,
  fromWire: (value: Wire) => T,
  toWire: (value: T) => Wire
): Schema<T> => ({
  ...(schema.zero === undefined ? {} : { zero: { value: fromWire(schema.zero.value) } }),
  isZero: (value) => schema.isZero(toWire(value)),
  write: (to, value) => {
    schema.write(to, toWire(value))
  },
  read: (from) => fromWire(schema.read(from))
})

export const optionalTime: Schema<number | undefined> = mapped(
  time,
  (value) => value === zeroTime ? undefined : value,
  (value) => value ?? zeroTime
)

/** A list of at most `max` items. `nilList` represents Go's nil. */
export const list = <T>(schema: Schema<T>, max = 65_536): Schema<readonly T[]> => ({
  zero: { value: nilList },
  isZero: (value) => value === nilList,
  write: (to, value) => {
    if (value === nilList) {
      to.nil()
      return
    }
    to.arrayHeader(value.length)
    for (const item of value) schema.write(to, item)
  },
  read: (from) => {
    if (from.nil()) return nilList
    const count = from.arrayHeader()
    if (count > max) throw new DecodeError(`msgpack: list too long (${count} entries)`)
    const items: T[] = []
    for (let i = 0; i < count; i++) items.push(schema.read(from))
    return items
  }
})

/** A map of strings to strings. `nilMap` represents Go's nil. */
export const metadata: Schema<Readonly<Record<string, string>>> = {
  zero: { value: nilMap },
  isZero: (value) => value === nilMap,
  write: (to, value) => {
    const keys = Object.keys(value)
    to.mapHeader(keys.length)
    for (const key of keys) {
      to.str(key)
      to.str(value[key] ?? '')
    }
  },
  read: (from) => {
    if (from.nil()) return nilMap
    const entries: Array<[string, string]> = []
    for (let left = from.mapHeader(); left > 0; left--) entries.push([from.str(), str.read(from)])
    return Object.fromEntries(entries)
  }
}

/** Go's `struct{}`. Accepts nil, an empty map or an empty list, and skips unknown fields. */
export const empty: Schema<Record<string, never>> = {
  zero: { value: {} },
  isZero: () => true,
  write: (to) => {
    to.mapHeader(0)
  },
  read: (from) => {
    from.skip()
    return {}
  }
}

/** A struct field: its wire key, its schema, and whether to encode it even if it is zero. */
export type Field<T> = readonly [key: string, schema: Schema<T>, rule?: 'always']
/** The wire field for each property of `T`, listed in the order in which the fields are encoded. */
export type Fields<T> = { readonly [K in keyof T]-?: Field<T[K]> }

interface StructField {
  readonly name: string
  readonly key: string
  readonly keyBytes: Uint8Array
  readonly schema: Schema<unknown>
  readonly always: boolean
}

/**
 * Creates the schema of a Go struct. It is encoded as a map from field key to value, without the fields that have zero
 * values. Decoding skips unknown keys.
 */
export function struct<T extends object> (title: string, fields: Fields<T>): Schema<T> {
  const all: readonly StructField[] = Object.entries<Field<unknown>>(fields as Record<string, Field<unknown>>).map((
    [name, [key, schema, rule]]
  ) => ({ name, key, keyBytes: encode(str, key), schema, always: rule === 'always' }))
  const byKey = new Map(all.map((field) => [field.key, field]))
  const required = all.filter(({ schema }) => schema.zero === undefined)
  const zero = Object.fromEntries(all.map(({ name, schema }) => [name, schema.zero?.value]))
  return {
    ...(required.length > 0 ? {} : { zero: { value: zero as T } }),
    isZero: (value) => all.every(({ name, schema }) => schema.isZero((value as Record<string, unknown>)[name])),
    write: (to, value) => {
      const values = value as Record<string, unknown>
      const present = all.filter(({ name, schema, always }) => always || !schema.isZero(values[name]))
      to.mapHeader(present.length)
      for (const { keyBytes, name, schema } of present) {
        to.raw(keyBytes)
        schema.write(to, values[name])
      }
    },
    read: (from) => {
      const values: Record<string, unknown> = { ...zero }
      for (let left = from.nil() ? 0 : from.mapHeader(); left > 0; left--) {
        const field = byKey.get(from.str())
        if (field === undefined) from.skip()
        else if (field.schema.zero === undefined && from.nil()) values[field.name] = undefined
        else values[field.name] = field.schema.read(from)
      }
      for (const { name, key } of required) {
        if (values[name] === undefined) throw new DecodeError(`msgpack: ${title} is missing ${key} (${name})`)
      }
      return values as T
    }
  }
}
