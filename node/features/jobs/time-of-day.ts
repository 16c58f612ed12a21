/** Computes when a job with `--at` is due. */

const day = 86_400_000

/** Returns true for a time from `00:00` to `23:59`. */
export const isTimeOfDay = (text: string): boolean => /^(?:[01]\d|2[0-3]):[0-5]\d$/.test(text)

export const isWholeDays = (interval: number): boolean => interval % day === 0

export function isTimeZone (id: string): boolean {
  try {
    Temporal.Now.zonedDateTimeISO(id)
    return true
  } catch {
    return false
  }
}

/** Returns the time zone that the system has now. */
export function systemTimeZone (): string {
  // Node.js caches the zone until this variable is set or deleted, even if it does not exist.
  if (process.env['TZ'] === undefined) delete process.env['TZ']
  const { timeZoneId, offsetNanoseconds, epochMilliseconds } = Temporal.Now.zonedDateTimeISO()
  const minutes = -new Date(epochMilliseconds).getTimezoneOffset()
  if (offsetNanoseconds === minutes * 60e9) return timeZoneId
  // Temporal takes a POSIX rule such as TZ=UTC+3 for UTC.
  return (minutes < 0 ? '-' : '+') + new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16)
}

/**
 * Returns when the run after a success is due, as Unix time in ms. The days count from the last time at which the clock
 * showed `at`, so a late run does not delay the next one. If the clock skips `at`, the run is late by the length of that
 * gap. If it shows `at` twice, the first time counts.
 */
export function nextTimeOfDay (lastSuccess: number, interval: number, at: string, timeZone: string): number {
  const date = Temporal.Instant.fromEpochMilliseconds(lastSuccess).toZonedDateTimeISO(timeZone).toPlainDate()
  const after = (days: number): number =>
    date.add({ days }).toZonedDateTime({ timeZone, plainTime: at }).epochMilliseconds
  const last = [0, -1].find((days) => after(days) <= lastSuccess) ?? -2
  return after(last + interval / day)
}
