/** Formats sizes and times in human-readable form. */

const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'] as const

/** Formats a byte count in SI units: `238 B`, `4.2 kB`, `10 GB`. */
export function humanBytes (bytes: bigint | number): string {
  const value = Number(bytes)
  if (value < 10) return `${value} B`
  const power = Math.min(units.length - 1, Math.floor(Math.log10(value) / 3 + 1e-12))
  const scaled = Math.floor(value / 1000 ** power * 10 + 0.5) / 10
  return `${scaled < 10 ? scaled.toFixed(1) : scaled.toFixed(0)} ${units[power]}`
}

const second = 1000
const minute = 60 * second
const hour = 60 * minute
const day = 24 * hour
const week = 7 * day
const month = 30 * day
const year = 12 * month

/**
 * The units for formatting a duration. A duration uses the first entry whose limit (`below`, in ms) is greater than the
 * duration. If the entry has a `divisor`, the output is `duration / divisor` followed by `text`.
 */
const magnitudes: ReadonlyArray<readonly [below: number, text: string, divisor?: number]> = [
  [2 * second, '1 second'],
  [minute, 'seconds', second],
  [2 * minute, '1 minute'],
  [hour, 'minutes', minute],
  [2 * hour, '1 hour'],
  [day, 'hours', hour],
  [2 * day, '1 day'],
  [week, 'days', day],
  [2 * week, '1 week'],
  [month, 'weeks', week],
  [2 * month, '1 month'],
  [year, 'months', month],
  [18 * month, '1 year'],
  [2 * year, '2 years'],
  [37 * year, 'years', year]
]

/** Formats `time` relative to `now` (both in Unix ms): `5 seconds ago`, `16 seconds from now`. */
export function humanTime (time: number, now: number): string {
  const distance = Math.abs(now - time)
  if (distance < second) return 'now'
  const [, text, divisor] = magnitudes.find(([below]) => distance < below) ?? [0, 'a long while']
  return `${divisor === undefined ? text : `${Math.floor(distance / divisor)} ${text}`} ${
    time > now ? 'from now' : 'ago'
  }`
}
