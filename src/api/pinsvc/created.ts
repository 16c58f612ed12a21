/**
 * Creation timestamps for the Pinning Service API. The pinset stores only whole seconds, so the fraction of a second is
 * derived from a hash of the CID. Pins created in the same second therefore have the same order on every peer and in
 * every response, which lets a client resume paging after any pin.
 */
import { formatGoTime, parseGoTime } from '../../base/encoding/go/time.ts'

const fractionLength = 9
const secondsLength = '0000-00-00T00:00:00'.length

/**
 * Number of characters to hash, taken from the end of the CID string. The end is used because it holds the CID's
 * digest.
 */
const hashedLength = 16

/** Computes FNV-1a with a final mixing step, so that similar strings get very different hashes. */
function hash (text: string): number {
  let state = 0x811c9dc5
  for (let at = Math.max(0, text.length - hashedLength); at < text.length; at++) {
    state = Math.imul(state ^ text.charCodeAt(at), 0x01000193)
  }
  state = Math.imul(state ^ state >>> 16, 0x85ebca6b)
  state = Math.imul(state ^ state >>> 13, 0xc2b2ae35)
  return (state ^ state >>> 16) >>> 0
}

const withFraction = (time: string, fraction: string): string => `${time.slice(0, secondsLength)}.${fraction}Z`

/**
 * Returns a pin's creation timestamp, such as `2026-11-25T12:00:00.123456789Z`, with the fraction derived from the CID.
 * These strings sort chronologically.
 */
export const createdOf = (time: string, cid: string): string =>
  withFraction(time, String(hash(cid) % 1e9).padStart(fractionLength, '0'))

/** Normalizes a client-supplied time to the format of `createdOf`. Throws InvalidValueError. */
export function parseCreated (text: string): string {
  const [, fraction = ''] = /[.,](\d+)/.exec(text) ?? []
  return withFraction(formatGoTime(parseGoTime(text)), fraction.slice(0, fractionLength).padEnd(fractionLength, '0'))
}

/** Truncates a creation time to milliseconds, the precision that some clients keep. */
export const millisecondOf = (created: string): string => created.slice(0, secondsLength + 4)
