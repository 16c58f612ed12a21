/** Schema types for configuration sections: their keys, the meaning of absent and zero values, and serialization. */
import type { Json, JsonObject } from '../json.ts'

/** A value type: how it is read from JSON and environment variables, and written back. */
export interface Kind<T> {
  /** Description of the type for error messages: `expected <description>`. */
  readonly expected: string
  /** Decodes a JSON value. Throws an Error with the reason if it is invalid. */
  decode(value: Json): T
  encode(value: T): Json
  /** Converts an environment variable's value to JSON for `decode`. */
  fromEnvironment(text: string): Json
  /** Returns true for the type's zero value, as defined in Go. */
  isZero(value: T): boolean
  /** What happens if an environment variable of this type is set but empty. @default 'refused' */
  readonly emptyVariable?: EmptyVariable
}

/**
 * What happens if an environment variable is set but empty. With `refused`, the peer does not start. With `kept`, the
 * value from the file stays in effect. With `taken`, the empty value replaces it.
 */
export type EmptyVariable = 'refused' | 'kept' | 'taken'

export interface FieldOptions<T> {
  /**
   * If true, a zero value counts as not set. A zero value in the file then selects the default, and an empty
   * environment variable leaves the file's value in place.
   * @default false
   */
  readonly zeroIsDefault?: boolean
  /**
   * What happens if the key's environment variable is set but empty. The default is derived from the `required` and
   * `zeroIsDefault` options and from the value type. Set this option only if the Go implementation handles the key
   * differently from other keys of the same type.
   */
  readonly emptyVariable?: EmptyVariable
  /**
   * Extra text for the warning that is shown when an empty environment variable clears the file's value. It explains
   * the consequence.
   */
  readonly whenEmptied?: string
  /** If true, the value is never shown in messages. @default false */
  readonly secret?: boolean
  /** When to omit the key from the written file. By default, it is always written. */
  readonly hide?: 'at default' | 'when zero'
  /**
   * The value to use if the file has this section but not this key. If `whenMissing` is not set, the field's default
   * value is used.
   */
  readonly whenMissing?: T
  /** If true, a section without this key is an error. @default false */
  readonly required?: boolean
  /**
   * If set, the key is parsed and preserved but has no effect. This string explains why, and is shown in a warning if
   * the user sets the key.
   */
  readonly unused?: string
  /**
   * True for a key that the Go implementation does not have. `config export --for go` removes such keys.
   * @default false
   */
  readonly extension?: boolean
  /** Returns the reason why a value is invalid, or undefined if it is valid. */
  check?(value: T): string | undefined
  /** Returns a warning for a value that is valid but questionable. The text is printed directly after the key. */
  doubt?(value: T): string | undefined
}

export interface Field<T> extends FieldOptions<T> {
  readonly kind: Kind<T>
  readonly default: T
}

/**
 * A section's fields, in the order in which they are written to the file. A nested object has a nested schema. Property
 * names are the file's keys in camelCase. The doc comments of a schema and its fields are published in
 * docs/reference/configuration.md, so their links are relative to that page.
 */
export type Fields = { readonly [property: string]: Field<unknown> | Schema<Fields> }

export interface Schema<F extends Fields> {
  readonly fields: F
  /**
   * Checks that the section's fields are consistent with each other. Returns the offending key, relative to the
   * section, if they are not.
   */
  check?(values: Values<F>): { readonly key: string, readonly reason: string } | undefined
}

export type Values<F extends Fields> = {
  readonly [P in keyof F]: F[P] extends Field<infer T> ? T : F[P] extends Schema<infer N> ? Values<N>
  : never
}
export type SchemaValues<S> = S extends Schema<infer F> ? Values<F> : never

export const schema = <const F extends Fields>(
  fields: F,
  check?: (values: Values<F>) => { readonly key: string, readonly reason: string } | undefined
): Schema<F> => check === undefined ? { fields } : { fields, check }

export const isSchema = (field: Field<unknown> | Schema<Fields>): field is Schema<Fields> => 'fields' in field

/** Returns true if the Go implementation lacks this key, or every key of this object. */
export const isExtension = (field: Field<unknown> | Schema<Fields>): boolean =>
  isSchema(field) ? Object.values(field.fields).every(isExtension) : field.extension === true

/** Converts a property name to its key: `httpListenMultiaddress` → `http_listen_multiaddress`. */
export const keyOf = (property: string): string => property.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
/**
 * Appends a key or component to an environment variable name: `httpListenMultiaddress` adds `_HTTPLISTENMULTIADDRESS`.
 */
export const variableOf = (prefix: string, name: string): string => `${prefix}_${name.toUpperCase()}`

/** Describes a value's type for error messages, without revealing the value, which may be a secret. */
export const typeName = (value: Json): string =>
  value === null
    ? 'null'
    : Array.isArray(value)
    ? 'a list'
    : typeof value === 'object'
    ? 'an object'
    : typeof value === 'string'
    ? 'a string'
    : typeof value === 'number'
    ? 'a number'
    : 'true or false'

export const defaultsOf = <F extends Fields>(section: Schema<F>): Values<F> =>
  Object.fromEntries(
    Object.entries(section.fields).map((
      [property, field]
    ) => [property, isSchema(field) ? defaultsOf(field) : field.default])
  ) as Values<F>

/** Matches an object's keys to the schema's properties. Matching is case-insensitive, and the last duplicate wins. */
export function match (
  fields: Fields,
  object: JsonObject
): { readonly found: ReadonlyMap<string, Json>, readonly unknown: readonly string[] } {
  const byKey = new Map(Object.keys(fields).map((property) => [keyOf(property), property]))
  const found = new Map<string, Json>()
  const unknown: string[] = []
  for (const [key, value] of Object.entries(object)) {
    const property = byKey.get(key.toLowerCase())
    if (property === undefined) unknown.push(key)
    else if (value !== null) found.set(property, value)
  }
  return { found, unknown }
}
