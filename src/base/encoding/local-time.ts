/** Formats times in the time zone of this process. */

/** Formats a Unix time in ms as local time, such as `2026-03-04 18:49`. */
export function formatDate (time: number, precision: 'minutes' | 'seconds' = 'minutes'): string {
  if (time <= 0) return '-'
  const local = new Date(time - new Date(time).getTimezoneOffset() * 60_000)
  return local.toISOString().slice(0, precision === 'minutes' ? 16 : 19).replace('T', ' ')
}

/** Formats a Unix time in ms with its offset from UTC, such as `2026-03-04 18:49:07 local time (UTC+01:00)`. */
export function formatZonedDate (time: number): string {
  const offset = new Date(time).getTimezoneOffset()
  const amount = new Date(Math.abs(offset) * 60_000).toISOString().slice(11, 16)
  return `${formatDate(time, 'seconds')} local time (UTC${offset === 0 ? '' : (offset < 0 ? '+' : '-') + amount})`
}
