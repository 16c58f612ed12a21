/** Encodes a configuration section as JSON. */
import { isObject } from '../../base/encoding/object-fields.ts'
import type { Json, JsonObject } from '../json.ts'
import type { Fields, Schema, Values } from './schema.ts'
import { isExtension, isSchema, keyOf, match } from './schema.ts'

/** Encodes a section with its keys in schema order, followed by the unknown keys from `original`. */
export function encodeSection<F extends Fields> (section: Schema<F>, values: Values<F>, original?: Json): JsonObject {
  const known = isObject(original) ? original : {}
  const { found, unknown } = match(section.fields, known)
  const written: Array<[string, Json]> = []
  for (const [property, field] of Object.entries(section.fields)) {
    const value: unknown = values[property]
    if (isSchema(field)) {
      const inner = encodeSection(field, value as Values<Fields>, found.get(property))
      if (Object.keys(inner).length > 0 || !isExtension(field)) written.push([keyOf(property), inner])
      continue
    }
    const encoded = field.kind.encode(value)
    if (field.hide === 'when zero' && field.kind.isZero(value)) continue
    if (field.hide === 'at default' && JSON.stringify(encoded) === JSON.stringify(field.kind.encode(field.default))) {
      continue
    }
    written.push([keyOf(property), encoded])
  }
  for (const key of unknown) written.push([key, known[key] ?? null])
  return Object.fromEntries(written)
}
