/**
 * Sentinel values for nil Go slices and maps. Go distinguishes nil from empty: nil is omitted on the wire and is `null`
 * in JSON. Only the encoders recognize the sentinels; all other code sees an empty list or map.
 */

/** Sentinel for a nil Go slice. */
export const nilList: readonly never[] = Object.freeze([])

/** Sentinel for a nil Go map of strings. */
export const nilMap: Readonly<Record<string, string>> = Object.freeze({})
