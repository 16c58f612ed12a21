/**
 * Decides which versions of a name may be removed. Before removing any, the caller must confirm that the versions that
 * replace them are stored.
 */
import { headsOf, replaces, settingsOf } from './history.ts'
import type { NameState, NameVersion } from './names.ts'

export interface RetentionTimes {
  /** The Unix time in ms, or -Infinity if the clock cannot be relied on. */
  readonly now: number
  /** Returns the time in ms since this server first saw that a version was replaced. */
  readonly replacedFor: (version: NameVersion) => number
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
  { now, replacedFor, delay }: RetentionTimes
): readonly Expendable[] {
  const { keep, keepFor } = settingsOf(state)
  const heads = new Set(headsOf(state))
  // Find the versions that are at least `keepFor` old. Skip a version whose time differs from its number: some clock
  // was wrong, so neither value gives its age.
  const oldEnough = state.versions.filter(({ number, time }) => time === undefined && number + keepFor <= now)
  // `keepFor` has passed if one of these old versions replaces the version, or if this server has seen it as replaced
  // for that long. Without the second condition, a version number in the future would keep old versions from ever being
  // removed.
  const isDue = (version: NameVersion): boolean =>
    replacedFor(version) >= delay
    && (replacedFor(version) >= keepFor || oldEnough.some((newer) => replaces(newer, version)))

  /** Maps each of the `keep` newest content CIDs to the newest version with that content. */
  const kept = new Map<string, NameVersion>()
  const expendable: Expendable[] = []
  for (const version of state.versions) {
    const duplicateOf = kept.get(version.content)
    if (duplicateOf === undefined && kept.size < keep) kept.set(version.content, version)
    else if (!heads.has(version) && isDue(version)) expendable.push({ version, duplicateOf })
  }
  return expendable.reverse()
}
