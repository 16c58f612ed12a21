/** Flags whose value is a duration. */
import { parseDuration } from '../../../../src/base/encoding/go/duration.ts'
import { durationForm } from '../../../../src/base/foreign-errors.ts'
import { type Flag, UsageError } from '../command.ts'

/** Defines a flag for a Go-style duration, parsed to ms. Defaults to 0. */
export const duration = (help: string, ...names: readonly string[]): Flag<number> => ({
  names,
  value: 'duration',
  help,
  initial: 0,
  read: (given, name) => {
    const invalid = (reason: string, cause?: unknown): UsageError =>
      new UsageError(`invalid value ${JSON.stringify(given)} for flag -${name}: ${reason}`, { cause })
    let ms: number
    // A number without a unit means seconds, as documented in the Go implementation's help.
    try {
      ms = /^\d+$/.test(given) ? Number(given) * 1000 : parseDuration(given)
    } catch (cause) {
      throw invalid(`write ${durationForm}`, cause)
    }
    if (ms < 0) throw invalid('must not be negative')
    return ms
  }
})

export const searchTimeout = duration('how long the machine searches for the content, such as 90s or 5m (default: 20s)')

/** Returns the value of `--search-timeout` in ms, or undefined if the flag is not set. */
export const timeoutOf = (flags: { readonly searchTimeout: number }): number | undefined =>
  flags.searchTimeout === 0 ? undefined : flags.searchTimeout
