/** Helpers for writing JSON Schema 2020-12, the dialect of OpenAPI 3.1. */
import type { JsonObject } from '../../base/encoding/go/json.ts'

export type Schema = JsonObject

export const text = (description?: string, more: Schema = {}): Schema => ({
  type: 'string',
  ...description === undefined ? {} : { description },
  ...more
})
export const integer = (description?: string, more: Schema = {}): Schema => ({
  type: 'integer',
  ...description === undefined ? {} : { description },
  ...more
})
/** Describes an int64. Clients that parse numbers as doubles lose precision for large values. */
export const int64 = (description?: string): Schema => integer(description, { format: 'int64' })
export const boolean = (description?: string): Schema => ({
  type: 'boolean',
  ...description === undefined ? {} : { description }
})
export const choice = (values: readonly string[], description?: string): Schema => text(description, { enum: values })
export const listOf = (items: Schema): Schema => ({ type: 'array', items })
export const mapOf = (values: Schema, description?: string): Schema => ({
  type: 'object',
  additionalProperties: values,
  ...description === undefined ? {} : { description }
})
export const orNull = (schema: Schema): Schema => ({ anyOf: [schema, { type: 'null' }] })

/** Describes an object with these properties. All are required except those listed in `optional`. */
export const object = (properties: Readonly<Record<string, Schema>>, optional: readonly string[] = []): Schema => ({
  type: 'object',
  properties,
  required: Object.keys(properties).filter((name) => !optional.includes(name))
})
