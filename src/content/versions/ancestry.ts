/**
 * Records exactly which versions a version descends from, in a form that outlasts retention.
 *
 * `seen` cannot do that, because it has one number for each server. After a restore from an older backup, or after the
 * name was created again, it also covers versions that the name has lost. An ancestry has one number for each *line*
 * instead: a series of versions that one server process has written, each of which descends from the one before it.
 */
import { sha256 } from '@noble/hashes/sha2.js'
import { base64url } from 'multiformats/bases/base64'
import type { Ancestry, NameState, VersionRecord } from './names.ts'

/** The maximum number of other lines in an ancestry. Each takes 25 bytes in every version. */
export const maxLines = 24

type Numbers = Ancestry['ancestors']

/** Identifies a version even after it has been removed. Versions from servers up to 0.7.0 have no line. */
export interface VersionMark extends Pick<VersionRecord, 'author' | 'number'> {
  readonly line?: string | undefined
}

export const markOf = ({ author, number, ancestry }: VersionRecord): VersionMark => ({
  author,
  number,
  line: ancestry?.line
})

export const isSameVersion = (one: VersionMark | undefined, other: VersionMark): boolean =>
  one?.number === other.number && one.author === other.author

/** Returns true if `numbers` has at least `number` for `key`. */
export const reaches = (numbers: Numbers, key: string | undefined, number: number): boolean =>
  key !== undefined && Object.hasOwn(numbers, key) && (numbers[key] ?? -1) >= number

/** Returns the highest number for each key. */
export function highest (entries: ReadonlyArray<readonly [key: string, number: number]>): Numbers {
  const numbers = new Map<string, number>()
  for (const [key, number] of entries) numbers.set(key, Math.max(number, numbers.get(key) ?? 0))
  return Object.fromEntries(numbers)
}

/** Returns true if the ancestry proves that a version is the marked one, or descends from it. */
const includes = ({ ancestry, number }: VersionRecord, mark: VersionMark): boolean =>
  ancestry !== undefined
  && (mark.line === ancestry.line ? mark.number <= number : reaches(ancestry.ancestors, mark.line, mark.number))

/** Returns true if the ancestry proves that the marked version was unknown when `version` was written. */
export const isUnrelated = (version: VersionRecord, mark: VersionMark): boolean =>
  version.ancestry !== undefined && mark.number >= version.ancestry.since && !includes(version, mark)
  && !reaches(version.ancestry.discarded, mark.line, mark.number)

/** Returns true if `seen` is consistent with the marked version being an ancestor of the name's heads. */
function mayInclude ({ versions }: NameState, { author, number }: VersionMark): boolean {
  const hasSeen = ({ seen }: VersionRecord): boolean => reaches(seen, author, number)
  return versions.some(hasSeen)
    && versions.filter((each) => each.author === author && each.number > number).every(hasSeen)
}

/**
 * Returns whether a head of the name descends from a version, so that whatever the name lacks of that version was
 * replaced or removed on purpose. Returns undefined if that is unknown, because the version is older than the ancestry.
 */
export function descendsFrom (state: NameState, given: VersionMark): boolean | undefined {
  const kept = state.versions.find((version) => isSameVersion(given, version))
  const [mark, heads] = [kept === undefined ? given : markOf(kept), [state.current, ...state.conflicts]]
  if (heads.some((head) => isSameVersion(mark, head) || includes(head, mark))) return true
  const isOpen = ({ ancestry }: VersionRecord): boolean =>
    ancestry === undefined || mark.line === undefined
    || (mark.number < ancestry.since && !reaches(ancestry.discarded, mark.line, mark.number))
  if (!heads.some(isOpen)) return false
  return kept !== undefined || (mayInclude(state, mark) && undefined)
}

export interface Succession {
  /** All versions that the new one replaces. */
  readonly replaced: readonly VersionRecord[]
  /** The versions from whose content the new one derives. The other heads are discarded. */
  readonly parents: readonly VersionRecord[]
  /** The last version that this process has written to the name. It must not come from the disk, which may be restored. */
  readonly last: VersionMark | undefined
}

const linesOf = ({ ancestry, number }: VersionRecord): ReadonlyArray<readonly [string, number]> =>
  ancestry === undefined ? [] : [...Object.entries(ancestry.ancestors), [ancestry.line, number]]

/** Returns the ancestry of a new version. */
export function ancestryOf (
  { author, number, request }: Pick<VersionRecord, 'author' | 'number' | 'request'>,
  { replaced, parents, last }: Succession
): Ancestry {
  const line = (last && parents.some((parent) => includes(parent, last)) ? last.line : undefined)
    ?? base64url.baseEncode(sha256(new TextEncoder().encode(`${author} ${number} ${request}`))).slice(0, 8)
  const ancestors = highest(parents.flatMap(linesOf))
  const all = highest(replaced.flatMap((each) => [...linesOf(each), ...Object.entries(each.ancestry?.discarded ?? {})]))
  const kept = Object.entries(all).filter(([each]) => each !== line).sort(([, one], [, other]) => other - one)
  const [[, forgotten] = ['', -1]] = kept.splice(maxLines)
  return {
    line,
    ancestors: highest(Object.entries(ancestors).filter(([each]) => kept.some(([other]) => other === each))),
    discarded: highest(kept.filter(([each, newest]) => !reaches(ancestors, each, newest))),
    since: Math.max(forgotten + 1, ...replaced.map((each) => each.ancestry?.since ?? each.number + 1))
  }
}
