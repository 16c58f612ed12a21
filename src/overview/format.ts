/** Formats numbers, sizes and durations in the user's locale. */
import { pluralWith } from '../encoding/counts.ts'

const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'] as const
const count = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 })
const tenths = new Intl.NumberFormat(undefined, { minimumFractionDigits: 1, maximumFractionDigits: 1 })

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

const steps = [[60, 's'], [60, 'min'], [24, 'h'], [30, 'd'], [12, 'mo'], [Infinity, 'y']] as const

/** Formats a duration in ms using its largest unit, such as `3 min`. */
export function formatDuration (ms: number): string {
  let value = Math.floor(ms / 1000)
  for (const [size, unit] of steps) {
    if (value < size) return `${value} ${unit}`
    value = Math.floor(value / size)
  }
  return '–'
}

/** Formats a count with its noun, such as `1 pin` or `2 pins`. */
export const plural = pluralWith(formatCount)
