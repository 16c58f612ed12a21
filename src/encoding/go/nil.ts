/**
 * Go distinguishes nil from empty. Nil is left out on the wire, and is `null` in JSON. These two values stand for nil
 * in the encoders. All other code sees them as empty.
 */

/** Sentinel for a nil Go slice. */
export const nilList: readonly never[] = Object.freeze([])

/** Sentinel for a nil Go map of strings. */
export const nilMap: Readonly<Record<string, string>> = Object.freeze({})
