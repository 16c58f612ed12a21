/**
 * Helpers for reading parsed JSON objects. As in Go, field names are case-insensitive, and if a field appears in
 * several spellings, the last one wins. User-defined keys (in metadata, headers and credentials) are case-sensitive.
 */

/** Checks for an object that is neither null nor an array. */
export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Checks for a finite, non-negative number. JSON parses `1e999` as Infinity. */
export const isAmount = (value: unknown): value is number => typeof value === 'number' && value >= 0 && value < Infinity

/** Returns the object's key that matches the lowercase `name`, ignoring case. */
export const spellingOf = (object: object, name: string): string | undefined =>
  Object.keys(object).findLast((key) => key.toLowerCase() === name)

/** Returns the object with its own keys in lowercase. */
export function lowerFields<T> (object: Readonly<Record<string, T>>): Readonly<Record<string, T>> {
  // Fast path: most objects have only lowercase keys.
  if (Object.keys(object).every((name) => name === name.toLowerCase())) return object
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name.toLowerCase(), value]))
}
