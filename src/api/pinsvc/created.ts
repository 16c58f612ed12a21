/**
 * When a pin was created, as the Pinning Service API reports it. The pinset keeps whole seconds, and the CID gives the
 * fraction. So two pins of one second have the same order on every peer and in every answer, and a client can continue
 * after either of them.
 */
import { formatGoTime, parseGoTime } from '../../encoding/go/time.ts'

const fractionLength = 9
const secondsLength = '0000-00-00T00:00:00'.length

/** The end of a CID, which its hash is in. */
const hashedLength = 16

/** FNV-1a with a last mixing: near texts end far from each other. */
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

/** `2026-11-25T12:00:00.123456789Z` for a time in UTC. These texts sort as their times do. */
export const createdOf = (time: string, cid: string): string =>
  withFraction(time, String(hash(cid) % 1e9).padStart(fractionLength, '0'))

/** The same form of a time that a client names. Throws InvalidValueError. */
export function parseCreated (text: string): string {
  const [, fraction = ''] = /[.,](\d+)/.exec(text) ?? []
  return withFraction(formatGoTime(parseGoTime(text)), fraction.slice(0, fractionLength).padEnd(fractionLength, '0'))
}

/** What clients keep of it whose times have milliseconds. */
export const millisecondOf = (created: string): string => created.slice(0, secondsLength + 4)
