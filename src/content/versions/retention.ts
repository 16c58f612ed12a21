/** Decides which versions of a name may be removed. The caller must first confirm the copies that they rely on. */
import { headsOf, replaces, settingsOf } from './history.ts'
import type { NameState, NameVersion } from './names.ts'

export interface RetentionTimes {
  /** The Unix time in ms, or -Infinity if the clock cannot be relied on. */
  readonly now: number
  /** Returns how long this server has seen a version as replaced, in ms. */
  readonly replacedFor: (version: NameVersion) => number
  /** How long a version must have been seen as replaced, in ms. */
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
  // If the time of a version differs from its number, some clock was wrong, and neither value tells its age.
  const oldEnough = state.versions.filter(({ number, time }) => time === undefined && number + keepFor <= now)
  // The time for which this server has seen the version as replaced also counts. Otherwise, a version number in the
  // future would keep old versions from ever being removed.
  const isDue = (version: NameVersion): boolean =>
    replacedFor(version) >= delay
    && (replacedFor(version) >= keepFor || oldEnough.some((newer) => replaces(newer, version)))

  /** The newest version of each of the `keep` newest contents. */
  const kept = new Map<string, NameVersion>()
  const expendable: Expendable[] = []
  for (const version of state.versions) {
    const duplicateOf = kept.get(version.content)
    if (duplicateOf === undefined && kept.size < keep) kept.set(version.content, version)
    else if (!heads.has(version) && isDue(version)) expendable.push({ version, duplicateOf })
  }
  return expendable.reverse()
}
