/** Formats numbers, sizes and times for display, in the browser's locale. */
import { pluralWith } from '../../src/encoding/counts.ts'
import type { PinProgress } from '../../src/tracker/tracker.ts'

const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'] as const
const count = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 })
const tenths = new Intl.NumberFormat(undefined, { minimumFractionDigits: 1, maximumFractionDigits: 1 })
const dateTime = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'short' })
const dateOnly = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium' })
const timeOnly = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' })

/** Formats a count, such as `1,234`. */
export const formatCount = (value: number | bigint): string => count.format(value)

/** Formats a size in powers of 1000 with at most three digits, such as `1.2 MB`. */
export function formatBytes (bytes: number | bigint): string {
  let value = Number(bytes)
  let unit = 0
  while (value >= 999.5 && unit < units.length - 1) {
    value /= 1000
    unit++
  }
  return `${(unit === 0 || value >= 99.5 ? count : tenths).format(value)} ${units[unit] ?? ''}`
}

/** Formats the amount of data fetched for a pin, such as `1.2 MB of 3.0 MB, 5 blocks`. */
export function formatProgress ({ blocks, bytes, totalBytes }: PinProgress): string {
  const total = totalBytes === undefined ? '' : ` of ${formatBytes(totalBytes)}`
  return bytes === undefined ? plural(blocks, 'block') : `${formatBytes(bytes)}${total}, ${plural(blocks, 'block')}`
}

const steps = [[60, 's'], [60, 'min'], [24, 'h'], [30, 'd'], [12, 'mo'], [Infinity, 'y']] as const

/** Formats the time elapsed since a Unix timestamp in ms, such as `3 min`. */
export function formatAge (time: number | undefined, now = Date.now()): string {
  if (time === undefined || time <= 0) return '–'
  return formatDuration(Math.max(0, now - time))
}

/** Formats a duration in ms using its largest unit, such as `3 min`. */
export function formatDuration (ms: number): string {
  let value = Math.floor(ms / 1000)
  for (const [size, unit] of steps) {
    if (value < size) return `${value} ${unit}`
    value = Math.floor(value / size)
  }
  return '–'
}

/** Formats a timestamp, such as `Nov 25, 2026, 6:12 AM`. */
export const formatTime = (time: number | undefined): string =>
  time === undefined || time <= 0 ? '–' : dateTime.format(time)

/** Formats a timestamp as the time of day if it is today, and otherwise as a date. */
export function formatDay (time: number | undefined, now = Date.now()): string {
  if (time === undefined || time <= 0) return '–'
  const isToday = new Date(time).setHours(0, 0, 0, 0) === new Date(now).setHours(0, 0, 0, 0)
  return (isToday ? timeOnly : dateOnly).format(time)
}

/** Shortens a long identifier to its start and end. */
export const shorten = (text: string, head = 8, tail = 6): string =>
  text.length <= head + tail + 1 ? text : `${text.slice(0, head)}…${text.slice(-tail)}`

/** Formats a count with its noun, such as `1 pin` or `2 pins`. */
export const plural = pluralWith(formatCount)

/** Returns a pin's display name: its name, or else its shortened CID. */
export const titleOf = (
  { cid, name }: { readonly cid: { readonly toString: () => string }, readonly name: string }
): string => name === '' ? shorten(cid.toString()) : `“${name}”`
