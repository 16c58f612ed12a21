/**
 * Go distinguishes nil from empty. Nil is left out on the wire, and is `null` in JSON. These two values stand for nil
 * in the encoders. All other code sees them as empty.
 */

/** A list that Go holds as nil. */
export const nilList: readonly never[] = Object.freeze([])

/** A map of strings that Go holds as nil. */
export const nilMap: Readonly<Record<string, string>> = Object.freeze({})
