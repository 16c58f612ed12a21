/** Go-compatible JSON: int64 values keep their precision as bigints, and HTML characters are escaped. */
import { DecodeError, InvalidValueError } from '../../errors.ts'
import { isObject } from '../object-fields.ts'

export type Json = null | boolean | number | bigint | string | readonly Json[] | JsonObject
export interface JsonObject {
  readonly [key: string]: Json | undefined
}

const escapes = /[<>&\u2028\u2029]/
const everyEscape = new RegExp(escapes, 'g')
const escapeOne = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Like `JSON.stringify`, but escapes `<`, `>`, `&`, U+2028 and U+2029, as Go does. Does not accept bigints. */
export function stringifyGo (value: unknown): string {
  const text = JSON.stringify(value)
  return escapes.test(text) ? text.replaceAll(everyEscape, escapeOne) : text
}

/** Like `stringifyGo`, but slower, and accepts bigints. With `indent`, formats like Go's MarshalIndent. */
export function encodeJson (value: Json, indent = '', margin = '\n'): string {
  if (typeof value === 'string') return stringifyGo(value)
  if (value === null || typeof value !== 'object') return String(value)
  const inner = margin + indent
  const [open, close, parts] = Array.isArray(value)
    ? ['[', ']', (value as readonly Json[]).map((item) => encodeJson(item, indent, inner))]
    : [
      '{',
      '}',
      Object.entries(value as JsonObject).flatMap(([key, item]) =>
        item === undefined ? [] : [`${stringifyGo(key)}:${indent === '' ? '' : ' '}${encodeJson(item, indent, inner)}`]
      )
    ]
  if (parts.length === 0) return open + close
  return indent === ''
    ? `${open}${parts.join(',')}${close}`
    : `${open}${inner}${parts.join(`,${inner}`)}${margin}${close}`
}

const longInteger = /\d{16}/
/** A `JSON.parse` reviver that turns integers beyond 2^53 into bigints. */
const exactIntegers = (_key: string, value: unknown, context?: { readonly source?: string }): unknown =>
  typeof value === 'number' && !Number.isSafeInteger(value) && context?.source !== undefined
    && /^-?\d+$/.test(context.source)
    ? BigInt(context.source)
    : value

/** Parses one JSON value. Throws DecodeError if the input is invalid. */
export function parseJson (text: string): Json {
  try {
    return JSON.parse(text, longInteger.test(text) ? exactIntegers : undefined) as Json
  } catch (cause) {
    throw new DecodeError(`invalid JSON: ${text.slice(0, 80)}`, { cause })
  }
}

/** Returns the value as an object, or throws. `at` names the field in the error. */
export function asObject (value: Json | undefined, at: string): JsonObject {
  if (!isObject(value)) throw new InvalidValueError(at, 'not an object')
  return value
}

/** Returns the value as an array. Null and undefined become empty, as in Go clients. */
export function asList (value: Json | undefined, at: string): readonly Json[] {
  if (value == null) return []
  if (!Array.isArray(value)) throw new InvalidValueError(at, 'not a list')
  return value as readonly Json[]
}

/** Returns the value as a string. Null and undefined become empty. */
export function asText (value: Json | undefined, at: string): string {
  if (value == null) return ''
  if (typeof value !== 'string') throw new InvalidValueError(at, 'not a string')
  return value
}

/** Returns the value as a safe integer. Null and undefined become 0. */
export function asInteger (value: Json | undefined, at: string): number {
  if (value == null) return 0
  if (typeof value !== 'number' || !Number.isSafeInteger(value)) throw new InvalidValueError(at, 'not an integer')
  return value
}

/** Returns an int64 value as a bigint. Null and undefined become 0. */
export function asBigInt (value: Json | undefined, at: string): bigint {
  if (value == null) return 0n
  if (typeof value === 'bigint') return value
  return BigInt(asInteger(value, at))
}

export function asNumber (value: Json | undefined, at: string): number {
  if (value == null) return 0
  if (typeof value === 'bigint') return Number(value)
  if (typeof value !== 'number') throw new InvalidValueError(at, 'not a number')
  return value
}

export function asBoolean (value: Json | undefined, at: string): boolean {
  if (value == null) return false
  if (typeof value !== 'boolean') throw new InvalidValueError(at, 'not a boolean')
  return value
}
