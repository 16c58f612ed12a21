/**
 * Decides which versions of a name may be removed. Before removing any, the caller must confirm that the versions that
 * replace them are stored.
 */
import { type CalendarTimes, calendarVersions, dateOf } from './calendar.ts'
import { day, headsOf, replaces, retentionSource, settingsOf } from './history.ts'
import type { NameState, NameVersion, RetentionSettings } from './names.ts'

export interface RetentionTimes extends CalendarTimes {
  /** The minimum value of `replacedFor` before a version may be removed, in ms. */
  readonly delay: number
}

export interface Expendable {
  readonly version: NameVersion
  /** Set if the version is expendable only because this newer version has the same content. */
  readonly duplicateOf?: NameVersion | undefined
}

/** Returns the versions that the settings do not protect, oldest first. A head is never among them. */
export function expendableVersions (
  state: NameState,
  times: RetentionTimes,
  settings: RetentionSettings = settingsOf(state)
): readonly Expendable[] {
  const [{ now, replacedFor, delay }, { keep, keepFor }] = [times, settings]
  // The source of the settings is a head, unless a server up to 0.7.0 has written the newer versions.
  const fixed = new Set([
    ...headsOf(state),
    retentionSource(state.versions),
    ...calendarVersions(state.versions, settings, times)
  ])
  // Find the versions that are at least `keepFor` old. Skip those that have a `time`: it is set only if it differs from
  // `number`, which means that some clock was wrong and the version's age is unknown.
  const oldEnough = state.versions.filter(({ number, time }) => time === undefined && number + keepFor <= now)
  // A version has been replaced for at least `keepFor` if a version in `oldEnough` replaces it, or if this server saw
  // the replacement that long ago. The second test is needed because a replacement whose timestamp (`number`) is far in
  // the future does not become old enough.
  const isDue = (version: NameVersion): boolean =>
    replacedFor(version) >= delay
    && (replacedFor(version) >= keepFor || oldEnough.some((newer) => replaces(newer, version)))

  /** The versions that the `keep` setting protects, by content CID. For each content, it holds the newest version. */
  const kept = new Map<string, NameVersion>()
  const expendable: Expendable[] = []
  for (const version of state.versions) {
    const duplicateOf = kept.get(version.content)
    if (duplicateOf === undefined && kept.size < keep) kept.set(version.content, version)
    else if (!fixed.has(version) && isDue(version)) expendable.push({ version, duplicateOf })
  }
  return expendable.reverse()
}

/**
 * Returns the versions that a publish may remove at the limit of versions: those that nothing keeps but the delay, or
 * a `keepFor` that allows thinning. The last version of each day in that period stays.
 */
export function thinnableVersions (
  state: NameState,
  times: CalendarTimes,
  settings: RetentionSettings
): readonly Expendable[] {
  const { keepFor, keepDaily = 0, allowsThinning } = settings
  const thinned = allowsThinning === true
    ? { ...settings, keepFor: 0, keepDaily: Math.max(keepDaily, Math.ceil(keepFor / day) + 1) }
    : settings
  return expendableVersions(state, { ...times, delay: 0 }, thinned)
}

/**
 * Chooses up to `count` of the candidates, so that the remaining versions are spread evenly over time. Each choice is
 * the version whose removal leaves the shortest gap.
 */
export function closestVersions (
  { versions }: NameState,
  candidates: ReadonlySet<NameVersion>,
  count: number
): readonly NameVersion[] {
  const remaining = versions.toReversed()
  const chosen: NameVersion[] = []
  while (chosen.length < Math.min(count, candidates.size)) {
    const gaps = remaining.map((version, index) =>
      candidates.has(version)
        ? Math.abs(dateOf(remaining[index + 1] ?? version) - dateOf(remaining[index - 1] ?? version))
        : Infinity
    )
    chosen.push(...remaining.splice(gaps.indexOf(Math.min(...gaps)), 1))
  }
  return chosen
}
