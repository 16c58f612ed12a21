/** Reads and edits sections in a raw document. Group names are case-insensitive, and `null` counts as missing. */
import { isObject, spellingOf } from '../base/encoding/object-fields.ts'
import type { Json, JsonObject } from './json.ts'
import type { Findings } from './schema/diagnostics.ts'
import { typeName } from './schema/schema.ts'

export const lookUp = (object: JsonObject, key: string): Json | undefined => {
  const name = spellingOf(object, key)
  return name === undefined ? undefined : object[name] ?? undefined
}

/** Returns the components of a group such as `api`, by name. */
export function componentsIn (document: JsonObject, key: string, findings?: Findings): ReadonlyMap<string, Json> {
  const value = lookUp(document, key)
  if (value === undefined) return new Map()
  if (!isObject(value)) {
    findings?.error(key, `expected an object, found ${typeName(value)}`)
    return new Map()
  }
  return new Map(Object.entries(value).filter(([, component]) => component !== null))
}

/** Sets keys in a section. A value of undefined removes the key. */
export function withKeys (section: JsonObject, values: Readonly<Record<string, Json | undefined>>): JsonObject {
  const spelled = Object.entries(values).map(([key, value]) => [spellingOf(section, key) ?? key, value] as const)
  // Keys stay in their place. Other spellings of the same key are dropped.
  const isKept = (name: string): boolean =>
    !Object.hasOwn(values, name.toLowerCase()) || spelled.some(([key]) => key === name)
  return Object.fromEntries(
    Object.entries({ ...section, ...Object.fromEntries(spelled) }).flatMap(([name, value]) =>
      value === undefined || !isKept(name) ? [] : [[name, value]]
    )
  )
}

/** Sets keys in a nested section, creating the section if necessary. */
export function withSection (
  object: JsonObject,
  [key, ...deeper]: readonly string[],
  values: Readonly<Record<string, Json | undefined>>
): JsonObject {
  if (key === undefined) return withKeys(object, values)
  const name = spellingOf(object, key) ?? key
  return { ...object, [name]: withSection(isObject(object[name]) ? object[name] : {}, deeper, values) }
}
