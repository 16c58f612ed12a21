/** Orders the versions of a name, finds its conflicts, and decides what a new version inherits. */
import { highest, isUnrelated, markOf, reaches } from './ancestry.ts'
import type { AttributeSettings, NameHeads, NameSettings, NameState, NameVersion, VersionRecord } from './names.ts'

export const defaultSettings: NameSettings = { keep: 10, keepFor: 0, hidden: ['.well-known'] }
export const maxVersions = 1000

export const newestFirst = (one: NameVersion, other: NameVersion): number =>
  other.number - one.number || Number(other.cid > one.cid) - Number(other.cid < one.cid)

export const replaces = (version: VersionRecord, other: VersionRecord): boolean =>
  reaches(version.seen, other.author, other.number) && !isUnrelated(version, markOf(other))

/** Builds the state of a name from its versions, which may be in any order. Returns undefined if there are none. */
export function stateOf (unordered: readonly NameVersion[]): NameState | undefined {
  const versions = unordered.toSorted(newestFirst)
  const [current, ...conflicts] = versions.filter((version) => !versions.some((other) => replaces(other, version)))
  return current && { name: current.name, current, conflicts, versions }
}

export const headsOf = (state: NameHeads | undefined): readonly NameVersion[] =>
  state === undefined ? [] : [state.current, ...state.conflicts]

/**
 * Returns the settings in effect. If there are conflicts, the largest `keep` and `keepFor` of all heads apply. Servers up
 * to 0.6.0 omit the attribute settings, so each of those comes from the newest version that has it.
 */
export function settingsOf (state: NameHeads | NameState | undefined): NameSettings {
  if (state === undefined) return defaultSettings
  const largest = (key: 'keep' | 'keepFor'): number => Math.max(...headsOf(state).map((head) => head[key]))
  const versions = 'versions' in state ? state.versions : headsOf(state)
  const newest = (key: keyof AttributeSettings) => versions.find((version) => version[key] !== undefined)?.[key]
  return {
    keep: largest('keep'),
    keepFor: largest('keepFor'),
    hidden: state.current.hidden,
    storesMode: newest('storesMode'),
    storesMtime: newest('storesMtime')
  }
}

/**
 * Returns the fields that make a new version replace all versions in `state`.
 *
 * `lastNumber` is the last version number that the author used for this name. The new number always exceeds it, even if
 * that version has been removed and the clock was set back. With a lower number, an older version could appear to
 * replace the new one.
 */
export function successorOf (
  state: NameState | undefined,
  now: number,
  lastNumber = 0
): Pick<VersionRecord, 'number' | 'time' | 'seen'> {
  const versions = state?.versions ?? []
  const time = Math.max(0, Math.floor(now))
  const number = Math.max(time, (state?.current.number ?? 0) + 1, lastNumber + 1)
  return {
    number,
    time: time === number ? undefined : time,
    seen: highest(versions.flatMap((each) => [[each.author, each.number] as const, ...Object.entries(each.seen)]))
  }
}
