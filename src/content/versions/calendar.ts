/** Selects the daily and monthly versions of a name, in a way that a wrong clock cannot use to remove the others. */
import { plural } from '../../base/encoding/counts.ts'
import { day } from './history.ts'
import type { NameVersion, RetentionSettings } from './names.ts'

export interface CalendarTimes {
  /** The Unix time in ms, or -Infinity if the clock cannot be relied on. */
  readonly now: number
  /** Returns the time in ms since this server first saw that a version was replaced. */
  readonly replacedFor: (version: NameVersion) => number
}

interface Unit {
  /** Returns the number of the day or month that contains a Unix time. */
  readonly periodOf: (time: number) => number
  /** The length of the longest period, in ms. */
  readonly length: number
}

const days: Unit = { periodOf: (time) => Math.floor(time / day), length: day }
const months: Unit = {
  periodOf: (time) => {
    const date = new Date(time)
    return Number.isFinite(time) ? date.getUTCFullYear() * 12 + date.getUTCMonth() : time
  },
  length: 31 * day
}

/**
 * The number of further periods that stay while their dates cannot be judged. Without a bound, a name would fill up on a
 * laptop that is suspended every day, and so never trusts its clock.
 */
const maxDoubtful = 366

export const dateOf = ({ time, number }: NameVersion): number => time ?? number

/**
 * Returns the version that ended a period first, and the version of a later period that shows this. They must stay if
 * `group`, the versions with a date in that period, has a newer one, because some clock was wrong. Both lists are newest
 * first.
 */
function firstEndOf (
  group: readonly NameVersion[],
  versions: readonly NameVersion[],
  isLater: (version: NameVersion) => boolean
): readonly NameVersion[] {
  const begun = group.at(-1)?.number ?? Infinity
  const next = versions.findLast((version) => version.number > begun && isLater(version))
  const end = next && group.find(({ number }) => number < next.number)
  return next === undefined || end === undefined || end === group[0] ? [] : [end, next]
}

/** Returns the last version of each of the newest `count` periods that have one. `versions` is newest first. */
function lastOfPeriods (
  versions: readonly NameVersion[],
  count: number,
  { periodOf, length }: Unit,
  { now, replacedFor }: CalendarTimes
): readonly NameVersion[] {
  if (count === 0) return []
  const byPeriod = new Map<string, { readonly last: NameVersion, readonly period: number, group: NameVersion[] }>()
  for (const version of versions) {
    // After a clock was set back, the number lies in a later period than the date. Such a version must not displace the
    // one that really ended the period of its date.
    const period = periodOf(dateOf(version))
    const key = `${period} ${periodOf(version.number)}`
    if (!byPeriod.has(key)) byPeriod.set(key, { last: version, period, group: [] })
    byPeriod.get(key)?.group.push(version)
  }
  const [periods, present] = [[...byPeriod.values()], periodOf(now)]
  const past = new Set(periods.map(({ period }) => period).filter((period) => period <= present))
  const latest = new Set([...past].sort((one, other) => other - one).slice(0, count))
  // With right clocks, the first two tests agree. The first keeps the versions that a wrong clock has dated, and the
  // second those that they would push out. If dates cannot be judged, the period that pushes one out must have begun
  // long ago, which is when the period before it was replaced.
  return periods.filter(({ last, period }, rank) =>
    rank < count || latest.has(period)
    || (period > present && rank < count + maxDoubtful
      && replacedFor(periods[rank - count + 1]?.last ?? last) < count * length)
  ).flatMap(({ last, period, group }) => [
    last,
    ...firstEndOf(group, versions, (version) => periodOf(dateOf(version)) > period)
  ])
}

/** Returns the versions that `keepDaily` or `keepMonthly` keeps. `versions` is newest first. */
export const calendarVersions = (
  versions: readonly NameVersion[],
  { keepDaily = 0, keepMonthly = 0 }: RetentionSettings,
  times: CalendarTimes
): ReadonlySet<NameVersion> =>
  new Set([...lastOfPeriods(versions, keepDaily, days, times), ...lastOfPeriods(versions, keepMonthly, months, times)])

/** Returns the sentence that describes `keepDaily` and `keepMonthly`, or undefined if both are off. */
export function calendarText ({ keepDaily, keepMonthly }: RetentionSettings): string | undefined {
  const spans = [...keepDaily ? [plural(keepDaily, 'day')] : [], ...keepMonthly ? [plural(keepMonthly, 'month')] : []]
  return spans.length === 0 ? undefined : `Also keeps the last version of each of ${spans.join(' and ')}, in UTC.`
}
