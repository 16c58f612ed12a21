/** Formats numbers, sizes and durations in the user's locale. */
import { pluralWith } from '../../base/encoding/counts.ts'
import { formatBytes, formatCount } from '../../base/encoding/format-number.ts'

export { formatBytes, formatCount }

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
