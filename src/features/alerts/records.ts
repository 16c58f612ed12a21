/** Decodes the stored records of the history. A malformed record decodes to undefined, and is skipped. */
import { isObject } from '../../base/encoding/object-fields.ts'

/** The largest record is that of the alerts, which can have several for each member. */
const maxRecordSize = 16 * 1024 * 1024

/** Maps each required property of a record to its `typeof`. */
export type Shape = Readonly<Record<string, 'string' | 'number' | 'object'>>

export const hasShape = (value: unknown, shape: Shape): boolean =>
  isObject(value) && Object.entries(shape).every(([key, type]) => typeof value[key] === type && value[key] !== null)

export function decodeRecord (bytes: Uint8Array): unknown {
  try {
    return bytes.length > maxRecordSize ? undefined : JSON.parse(new TextDecoder().decode(bytes))
  } catch {
    return undefined
  }
}
