/**
 * Encodes and decodes JSON timestamps in RFC 3339 format. Both null and Go's zero time mean that the timestamp is not
 * set.
 */
import type { Json } from './json.ts'
import { asText } from './json.ts'
import { formatGoTime, isZeroTime, parseGoTime } from './time.ts'

export { formatGoTime as formatTime }

/** Decodes a timestamp to Unix ms. Returns undefined if it is unset. */
export function timeOf (value: Json | undefined, at: string): number | undefined {
  if (value == null) return undefined
  const ms = parseGoTime(asText(value, at), at)
  return isZeroTime(ms) ? undefined : ms
}
