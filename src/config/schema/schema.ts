/** The description of a section: what its keys are, what they mean when absent or zero, and how they are written back. */
import type { Json, JsonObject } from '../json.ts'

/** The type of a key's value: how it is read from JSON and from the environment, and written. */
export interface Kind<T> {
  /** For messages: `expected <this>`. */
  readonly expected: string
  /** Throws an Error with the reason. */
  decode(value: Json): T
  encode(value: T): Json
  /** JSON that `decode` takes. */
  fromEnvironment(text: string): Json
  /** What Go calls the zero value. */
  isZero(value: T): boolean
  /** What a variable does that is set, but empty. @default 'refused' */
  readonly emptyVariable?: EmptyVariable
}

/** `refused`: it stops the start. `kept`: what the file says stays. `taken`: it is the value. */
export type EmptyVariable = 'refused' | 'kept' | 'taken'

export interface FieldOptions<T> {
  /**
   * A zero value counts as absent. In the file it gives the default. An empty variable gives the value of the file.
   * @default false
   */
  readonly zeroIsDefault?: boolean
  /**
   * Where Go treats an empty variable in another way than others of its type.
   * @default by `required`, `zeroIsDefault` and the kind
   */
  readonly emptyVariable?: EmptyVariable
  /** What it comes to when an empty variable takes away what the file says. */
  readonly whenEmptied?: string
  /** The value is never shown. @default false */
  readonly secret?: boolean
  /** When the key is left out of the written file. @default never */
  readonly hide?: 'at default' | 'when zero'
  /** The value of a section that lacks the key, where that is not the default. */
  readonly whenMissing?: T
  /** A section without the key is refused. @default false */
  readonly required?: boolean
  /** The key is read and kept but changes nothing here: why, in a few words. Warned about when it is set. */
  readonly unused?: string
  /** The Go implementation does not have this key, so `config export --for go` removes it. @default false */
  readonly extension?: boolean
  /** The reason why a value is refused; undefined when it is fine. */
  check?(value: T): string | undefined
  /** What to say about a value that is taken all the same; it follows the key. */
  doubt?(value: T): string | undefined
}

export interface Field<T> extends FieldOptions<T> {
  readonly kind: Kind<T>
  readonly default: T
}

/** Keys in the order they are written; a nested object is a schema again. Property names are the camel case of the keys. */
export type Fields = { readonly [property: string]: Field<unknown> | Schema<Fields> }

export interface Schema<F extends Fields> {
  readonly fields: F
  /** Rules over several keys; `key` is below the section. */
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

/** `httpListenMultiaddress` → `http_listen_multiaddress` */
export const keyOf = (property: string): string => property.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
/** What the variable of a key ends with, and that of a component: `httpListenMultiaddress` → `_HTTPLISTENMULTIADDRESS` */
export const variableOf = (prefix: string, name: string): string => `${prefix}_${name.toUpperCase()}`

/** In words, for messages: never the value itself, which may be a secret. */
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

/** The properties of the schema that the object sets; keys match without regard to case, the last one wins. */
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
