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
    else if (!heads.has(version) && isDue(version)) expendable.push({ version, duplicateOf })
  }
  return expendable.reverse()
}
