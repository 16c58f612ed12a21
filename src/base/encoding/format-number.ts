/** Formats counts and sizes in the user's locale. */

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
