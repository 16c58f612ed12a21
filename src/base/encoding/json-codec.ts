/**
 * Codecs for JSON values. Each codec provides a TypeScript type, a decoder, an encoder and a JSON Schema.
 *
 * By default, decoders are lenient, so that they accept the output of older and newer peers. A missing scalar, list or
 * map gets its zero value, as in Go. Unknown fields and unknown `choice` values are accepted. Strict decoding, which is
 * used for requests, rejects all of these.
 */
import { DecodeError, InvalidValueError } from '../errors.ts'
import { formatTime, timeOf } from './go/json-time.ts'
import type { Json, JsonObject } from './go/json.ts'
import { asBigInt, asBoolean, asList, asNumber, asObject, asText } from './go/json.ts'

export interface Codec<T, Input = T> {
  /** Validates and converts a JSON value. `at` is the name that error messages use for the value. */
  readonly decode: (value: Json | undefined, at: string, isStrict?: boolean) => T
  readonly encode: (value: Input) => Json
  /** The JSON Schema. */
  readonly doc: JsonObject
  readonly isOptional?: true
  /** Adds a description, or other JSON Schema keywords. A `title` makes the schema a named OpenAPI component. */
  readonly about: <Self extends AnyCodec>(this: Self, doc: string | JsonObject) => Self
}
export type AnyCodec = Codec<unknown, never>
export type Infer<C> = C extends Codec<infer T, never> ? T : never

type Fields = Readonly<Record<string, AnyCodec>>
type Optional = { readonly isOptional: true }
type Flat<T> = { [K in keyof T]: T[K] }
export type Shape<F> = Flat<
  & { readonly [K in keyof F as F[K] extends Optional ? never : K]: Infer<F[K]> }
  & { readonly [K in keyof F as F[K] extends Optional ? K : never]?: Infer<F[K]> }
>

/** Creates a codec. If `encode` is omitted, values are encoded unchanged, so they must already be valid JSON. */
export const codec = <T>(decode: Codec<T>['decode'], encode = (value: T) => value as Json): Codec<T> => ({
  decode,
  encode,
  doc: {},
  about (more) {
    return { ...this, doc: { ...this.doc, ...typeof more === 'string' ? { description: more } : more } }
  }
})

export const text = codec(asText).about({ type: 'string' })
export const boolean = codec(asBoolean).about({ type: 'boolean' })
/** An integer. The decoder does not check that the value is a safe integer, because a sum of sizes can exceed 2^53. */
export const integer = codec(asNumber).about({ type: 'integer' })
export const int64 = integer.about({ format: 'int64' })
export const bigint = codec(asBigInt).about(int64.doc)
export const anyObject = codec(asObject).about({ type: 'object' })

// The next four codecs leave their values as strings. Loading the parsers for them would double the startup time of
// `ctl`.
export const cid = text.about({ type: undefined, $ref: '#/components/schemas/Cid' })
export const peerId = text.about({ type: undefined, $ref: '#/components/schemas/PeerId' })
export const multiaddr = text.about({ type: undefined, $ref: '#/components/schemas/Multiaddr' })

export const timeText = text.about({ type: undefined, $ref: '#/components/schemas/Time' })
/** A point in time, which is an RFC 3339 string in JSON, and Unix ms in the program. */
export const time = codec((value, at) => timeOf(value, at) ?? 0, formatTime).about(timeText.doc)

export const choice = <const T extends string>(values: readonly T[]): Codec<T> =>
  codec((value, at, isStrict) => {
    if (isStrict && !values.includes(value as T)) throw new InvalidValueError(at, `must be one of ${values.join(', ')}`)
    return asText(value, at) as T
  }).about({ type: 'string', enum: values })

/** Rejects the values that fail `test`. */
export const checked = <T>(inner: Codec<T>, test: (value: T) => boolean, message: string): Codec<T> => ({
  ...inner,
  decode: (value, at, isStrict) => {
    const decoded = inner.decode(value, at, isStrict)
    if (!test(decoded)) throw new DecodeError(message)
    return decoded
  }
})

/** Extends `inner` with an empty value, which is represented as `json` in JSON and as `none` in the program. */
const orElse = <T, None>(inner: Codec<T>, json: null | undefined, none: None): Codec<T | None> =>
  codec<T | None>(
    (value, at, isStrict) => value === undefined || value === json ? none : inner.decode(value, at, isStrict),
    (value) => value === none ? json as Json : inner.encode(value as T)
  ).about(json === null ? { anyOf: [inner.doc, { type: 'null' }] } : inner.doc)

/** Describes a field that may be absent. */
export const optional = <T>(inner: Codec<T>): Codec<T | undefined> & Optional => ({
  ...orElse(inner, undefined, undefined),
  isOptional: true
})
export const nullable = <T>(inner: Codec<T>): Codec<T | null> => orElse(inner, null, null)
/** Describes a value that is null in JSON when it is undefined in the program. */
export const maybe = <T>(inner: Codec<T>): Codec<T | undefined> => orElse(inner, null, undefined)
/** A field that is either true or absent. */
export const mark = optional(codec(asBoolean, (value) => (value || undefined) as Json).about(boolean.doc))

export const listOf = <T>(item: Codec<T>): Codec<readonly T[]> =>
  codec<readonly T[]>(
    (value, at, isStrict) => asList(value, at).map((each) => item.decode(each, at, isStrict)),
    (values) => values.map((each) => item.encode(each))
  ).about({ type: 'array', items: item.doc })

/** Describes an object with any keys. `item` decodes its values. Encoding leaves them unchanged. */
export const mapOf = <T extends Json | undefined>(item: Codec<T>): Codec<Readonly<Record<string, T>>> =>
  codec((value, at, isStrict) =>
    Object.fromEntries(
      Object.entries(asObject(value ?? {}, at)).map(([key, each]) => [key, item.decode(each, at, isStrict)])
    )
  ).about({ type: 'object', additionalProperties: item.doc })

/** Returns the fields of an object schema: one field for each of `names`, all with the same codec. */
export const fieldsOf = <const Name extends string, C>(names: readonly Name[], field: C): Record<Name, C> =>
  Object.fromEntries(names.map((name) => [name, field])) as Record<Name, C>

function objectOf<F extends Fields> (fields: F, nameOf: (key: string) => string, isOpen: boolean): Codec<Shape<F>> {
  const entries = Object.entries(fields).map(([key, field]) => [nameOf(key), key, field] as const)
  const names = entries.map(([name]) => name)
  return codec((value, at, isStrict) => {
    const json = asObject(value, at)
    const decoded: Record<string, unknown> = isOpen ? { ...json } : {}
    for (const name of isStrict ? Object.keys(json) : []) {
      if (!names.includes(name)) {
        throw new InvalidValueError(name.slice(0, 64), `unknown field. Use ${names.join(', ')}`)
      }
    }
    for (const [name, key, field] of entries) {
      const item = field.decode(json[name], name, isStrict)
      if (isStrict && json[name] == null && item != null) throw new InvalidValueError(name, 'a value is required')
      if (item !== undefined || !field.isOptional) decoded[key] = item
    }
    return decoded as Shape<F>
  }, (value: Readonly<Record<string, unknown>>) => ({
    ...isOpen && value as JsonObject,
    ...Object.fromEntries(entries.map(([name, key, field]) => [name, field.encode(value[key] as never)]))
  })).about({
    type: 'object',
    properties: Object.fromEntries(entries.map(([name, , field]) => [name, field.doc])),
    required: entries.flatMap(([name, , field]) => field.isOptional ? [] : [name])
  })
}

/**
 * Describes an object whose keys are the same in JSON and in the program. Preserves the key order and unknown fields.
 */
export const object = <F extends Fields>(fields: F): Codec<Shape<F>> => objectOf(fields, (key) => key, true)

/**
 * Describes an object whose JSON keys are the field names in snake_case, unless `names` overrides them. Unknown fields
 * are dropped.
 */
export const struct = <F extends Fields>(
  fields: F,
  names: { readonly [K in keyof F]?: string } = {}
): Codec<Shape<F>> => objectOf(fields, (key) => names[key] ?? key.replaceAll(/[A-Z]/g, '_$&').toLowerCase(), false)
