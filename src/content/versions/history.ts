/** Orders the versions of a name, finds its conflicts, and decides what a new version inherits. */
import { highest, isUnrelated, markOf, reaches } from './ancestry.ts'
import type {
  NameChunker,
  NameHeads,
  NameSettings,
  NameState,
  NameVersion,
  RetentionSettings,
  VersionRecord
} from './names.ts'

export const defaultSettings: NameSettings = { keep: 10, keepFor: 0, hidden: ['.well-known'] }
export const maxVersions = 1000
export const day = 86_400_000

/**
 * The `keepFor` in the record of a version with daily or monthly retention. Servers up to 0.7.0 know neither, and so
 * remove nothing. It is just below the longest period that they accept, so that their clients can send it back, and
 * a user's "100 years" differs from it.
 */
export const keepEverything = 36_499 * day

/** Returns the `keepFor` that servers up to 0.7.0 read, and copy to the versions that they write. */
export const recordedKeepFor = ({ keepFor, keepDaily, keepMonthly }: RetentionSettings): number =>
  keepDaily || keepMonthly ? keepEverything : keepFor

export const newestFirst = (one: NameVersion, other: NameVersion): number =>
  other.number - one.number || Number(other.cid > one.cid) - Number(other.cid < one.cid)

export const isPlaintext = ({ recipientsHash }: Pick<VersionRecord, 'recipientsHash'>): boolean =>
  recipientsHash === undefined

/** Puts the current version of a name first: the newest encrypted one, or else the newest one. */
export const currentFirst = (one: NameVersion, other: NameVersion): number =>
  Number(isPlaintext(one)) - Number(isPlaintext(other)) || newestFirst(one, other)

/** A server writes plaintext only if it knows no encrypted version, so plaintext never replaces one. */
export const replaces = (version: VersionRecord, other: VersionRecord): boolean =>
  reaches(version.seen, other.author, other.number) && !isUnrelated(version, markOf(other))
  && (isPlaintext(other) || !isPlaintext(version))

/** Builds the state of a name from its versions, which may be in any order. Returns undefined if there are none. */
export function stateOf (unordered: readonly NameVersion[]): NameState | undefined {
  const versions = unordered.toSorted(newestFirst)
  const [current, ...conflicts] = versions.filter((version) => !versions.some((other) => replaces(other, version)))
    .sort(currentFirst)
  return current && { name: current.name, current, conflicts, versions }
}

export const headsOf = (state: NameHeads | undefined): readonly NameVersion[] =>
  state === undefined ? [] : [state.current, ...state.conflicts]

/** Returns the newest version that has the retention settings which servers up to 0.7.0 omit. */
export const retentionSource = (versions: readonly NameVersion[]): NameVersion | undefined =>
  versions.find(({ keepDaily }) => keepDaily !== undefined)

/** Completes the settings of a head that lacks the newer fields. Its own `keepFor` counts only if a user has set it. */
function retentionOf (head: RetentionSettings, source: RetentionSettings | undefined): RetentionSettings {
  if (head.keepDaily !== undefined || source === undefined) return head
  const isCopied = head.keepFor === keepEverything || head.keepFor === recordedKeepFor(source)
  return { ...source, keep: head.keep, ...!isCopied && { keepFor: head.keepFor, allowsThinning: undefined } }
}

/**
 * Returns the settings in effect. If there are conflicts, the largest retention settings of all heads apply. Older
 * servers omit some settings, so each of those comes from the newest version that has it.
 */
export function settingsOf (state: NameHeads | NameState | undefined): NameSettings {
  if (state === undefined) return defaultSettings
  const versions = 'versions' in state ? state.versions : headsOf(state)
  const source = retentionSource(versions)
  const heads = headsOf(state).map((head) => retentionOf(head, source))
  const largest = (key: Exclude<keyof RetentionSettings, 'allowsThinning'>): number =>
    Math.max(...heads.map((head) => head[key] ?? 0))
  const newest = <Key extends keyof NameSettings>(key: Key) =>
    versions.find((version) => version[key] !== undefined)?.[key]
  const isThinned = largest('keepFor') > 0 && heads.every((head) => head.keepFor === 0 || head.allowsThinning === true)
  return {
    keep: largest('keep'),
    keepFor: largest('keepFor'),
    ...source && { keepDaily: largest('keepDaily'), keepMonthly: largest('keepMonthly') },
    ...isThinned && { allowsThinning: true },
    hidden: state.current.hidden,
    chunker: newest('chunker'),
    storesMode: newest('storesMode'),
    storesMtime: newest('storesMtime')
  }
}

/** Returns the chunker for the files of an upload. A ciphertext shares no bytes with another one, however it is cut. */
export const chunkerFor = (
  state: NameState | undefined,
  { chunker, recipientsHash }: Pick<NameSettings, 'chunker' | 'recipientsHash'>
): NameChunker => (recipientsHash === undefined ? chunker ?? settingsOf(state).chunker : undefined) ?? 'size-262144'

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
  const number = Math.max(time, (versions[0]?.number ?? 0) + 1, lastNumber + 1)
  return {
    number,
    time: time === number ? undefined : time,
    seen: highest(versions.flatMap((each) => [[each.author, each.number] as const, ...Object.entries(each.seen)]))
  }
}
