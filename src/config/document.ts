/** Looks up sections in a raw document. Group names are case-insensitive, and `null` counts as missing. */
import { isObject, spellingOf } from '../encoding/object-fields.ts'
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
