/**
 * Names of fields in JSON match in any case, as in Go, and of two spellings the last one counts. Names that users
 * choose (metadata, headers, logins) do not.
 */

/** An object with fields: neither null nor a list. */
export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** A number that is finite and not negative. JSON reads `1e999` as Infinity. */
export const isAmount = (value: unknown): value is number => typeof value === 'number' && value >= 0 && value < Infinity

/** The name as the object spells it. `name` is in lower case. */
export const spellingOf = (object: object, name: string): string | undefined =>
  Object.keys(object).findLast((key) => key.toLowerCase() === name)

/** The object with the names of its own fields in lower case. */
export function lowerFields<T> (object: Readonly<Record<string, T>>): Readonly<Record<string, T>> {
  // as most are
  if (Object.keys(object).every((name) => name === name.toLowerCase())) return object
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name.toLowerCase(), value]))
}
