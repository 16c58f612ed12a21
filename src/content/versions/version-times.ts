/** Selects a version by a time, as in `NAME@2027-01-06` and `NAME@3d`. */
import { parseDuration } from '../../base/encoding/go/duration.ts'
import { parseGoTime } from '../../base/encoding/go/time.ts'
import { formatDate, formatZonedDate } from '../../base/encoding/local-time.ts'
import { CodedError } from '../../base/error-codes.ts'
import { InvalidValueError } from '../../base/errors.ts'
import { stateOf } from './history.ts'
import type { NameState, NameVersion } from './names.ts'
import { mayBeId, versionId } from './version-ids.ts'

const maxLength = 64
/** This also matches mistyped dates, so that they are reported as such. */
const dateLike = /^\d{4}-\d\d?-\d\d?(?:[TZ ][\dZ:.+-]*)?$/i
const dateParts = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)?$/i
/** A number without a unit is not a duration here, because `2024` looks like a year. */
const durationLike = /^(?:\d+(?:\.\d+)?(?:[nuµμm]?s|[mhdw]))+$/
/** How far the clocks of two machines may differ before one of them counts as wrong, in ms. */
const maxSkew = 60_000

/** Returns true if the text has the form of a date or a duration. `parseTime` may still reject it. */
export const isTime = (text: string): boolean =>
  text.length <= maxLength && (dateLike.test(text) || durationLike.test(text))

/** Returns the last millisecond of the day, minute or second that the text names. */
function parseDate (text: string): number {
  const [, day = '', minute, second, fraction, zone] = dateParts.exec(text) ?? []
  const last = `${day}T${minute ?? '23:59'}${second ?? (fraction === undefined ? ':59' : '')}${fraction ?? '.999'}`
  const zoned = parseGoTime(last + (zone ?? 'Z'))
  if (zone !== undefined) return zoned
  // Where daylight saving time ends at midnight, the last hour of that day occurs twice.
  return minute === undefined ? new Date(`${day}T12:00`).setHours(24) - 1 : Date.parse(last)
}

/**
 * Converts a date, a date with a time, or a duration before `now` to Unix ms. A date without `Z` or an offset is in the
 * time zone of this process. Throws InvalidValueError for any other text.
 */
export function parseTime (text: string, now: number): number {
  const invalid = (reason: string, cause?: unknown): Error =>
    new InvalidValueError('version', `${JSON.stringify(text.slice(0, maxLength))} ${reason}`, {
      errorCode: 'invalid_request',
      cause
    })
  const malformed = 'is not a valid time. Write it as in 2027-01-06, 2027-01-06T18:30, 12h or 3d'
  if (!isTime(text)) throw invalid(malformed)
  // Otherwise the ID of a removed version could select another version.
  if (mayBeId(text)) {
    throw invalid(`looks like an ID, but no kept version has it. If it is a duration, write ${text}0s`)
  }
  try {
    return durationLike.test(text) ? Math.floor(now - parseDuration(text)) : parseDate(text)
  } catch (cause) {
    throw invalid(malformed, cause)
  }
}

/** Returns the time that the author's clock showed, which is also the one that lists show. */
const shownTime = ({ time, number }: NameVersion): number => time ?? number

/**
 * Returns the versions that were published up to `until`, newest first.
 *
 * If a version is dated before an earlier one, either clock may have been wrong. The later date then counts for both, so
 * that the result has no changes from after `until`. The exception is a date in the future, which is known to be wrong.
 */
function versionsUpTo (versions: readonly NameVersion[], until: number, now: number): readonly NameVersion[] {
  const isFuture = (time: number): boolean => time > Math.max(until, now + maxSkew)
  let count = 0
  for (const [at, version] of versions.toReversed().entries()) {
    // `number` is at least the date of every earlier version, including the removed ones.
    const time = isFuture(version.number) ? shownTime(version) : version.number
    if (time <= until) count = at + 1
    else if (!isFuture(time)) break
  }
  return versions.slice(versions.length - count)
}

export interface TimedVersion {
  readonly version: NameVersion
  /** The lines to show: the version with its time, and then any warnings about conflicts and wrong clocks. */
  readonly notes: readonly string[]
}

/**
 * Selects the newest version up to the time that `text` gives. `versions` must be sorted newest first. Throws if the
 * text is not a time, or if no version is that old.
 */
export function selectByTime (
  { name, versions }: Pick<NameState, 'name' | 'versions'>,
  text: string,
  now: number
): TimedVersion {
  const until = parseTime(text, now)
  const label = (version: NameVersion): string => `${name}@${versionId(version, versions)}`
  const dated = (version: NameVersion): string => `${label(version)} from ${formatDate(shownTime(version), 'seconds')}`
  const earlier = versionsUpTo(versions, until, now)
  const later = versions.slice(0, versions.length - earlier.length)
  const next = later.at(-1)
  const misdated = later.find((version) => shownTime(version) <= until)
    ?? (next !== undefined && shownTime(next) > now + maxSkew ? next : undefined)
  const doubt = misdated && `a clock was wrong, so it is unknown whether ${dated(misdated)} existed by then`
  const state = stateOf(earlier)
  if (state === undefined) {
    const oldest = next && `. The oldest is ${label(next)} from ${formatZonedDate(shownTime(next))}`
    throw new CodedError(
      `${JSON.stringify(name)} has no kept version as old as ${text}${oldest ?? ''}${doubt ? `, but ${doubt}` : ''}`,
      { errorCode: 'name_not_found' }
    )
  }
  return {
    version: state.current,
    notes: [
      `The newest kept version up to ${formatZonedDate(until)} is ${dated(state.current)}.`,
      ...state.conflicts.map((other) => `warning: it lacks the changes of the conflicting version ${dated(other)}.`),
      ...doubt === undefined ? [] : [`warning: ${doubt}.`]
    ]
  }
}
