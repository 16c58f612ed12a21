/** Merges the heads of a name. The result depends only on the name's versions, so all machines get the same one. */
import { headsOf, replaces, stateOf } from '../history.ts'
import type { NameState, NameVersion } from '../names.ts'
import { usersPrefix } from '../syntax.ts'
import { type Entries, haveSameStoredBytes } from './nodes.ts'
import { type Copy, type Merged, mergeFolders } from './three-way.ts'

/** The number of characters at the end of a server's ID that name it as the author of a copy. */
const authorLength = 6

/** Returns the author in the name of a copy. An upload token reads the files of its names, and must not learn the writer. */
const authorOf = ({ name, writer, author }: NameVersion): string =>
  (name.startsWith(usersPrefix) ? undefined : writer) ?? author.slice(-authorLength)

/**
 * Returns the newest versions that both `other` and one of `ones` replace. Returns none if a still newer one has been
 * removed. An older base would be wrong: a file that one side has restored would look unchanged, and could be dropped.
 */
export function commonVersions (
  versions: readonly NameVersion[],
  ones: readonly NameVersion[],
  other: NameVersion
): readonly NameVersion[] {
  const common = versions.filter((version) => replaces(other, version) && ones.some((one) => replaces(one, version)))
  const isComplete = Object.entries(other.seen).every(([author, highest]) => {
    const numbers = ones.flatMap(({ seen }) => Object.hasOwn(seen, author) ? seen[author] ?? [] : [])
    const last = Math.min(highest, Math.max(...numbers))
    return numbers.length === 0
      || common.some((version) => (version.author === author ? version.number : version.seen[author] ?? -1) >= last)
  })
  return isComplete ? headsOf(stateOf(common)) : []
}

/** Returns the merged entries of all heads. `open` returns the entries of a version's top folder. */
export async function mergedHeads (
  state: NameState,
  open: (version: NameVersion) => Promise<Entries | undefined>
): Promise<Merged> {
  const known = new Map<string, Promise<Merged>>()

  // Two machines that have merged at once leave several common versions. As in Git, their merge is the base.
  async function baseOf (ones: readonly NameVersion[], other: NameVersion): Promise<Entries> {
    const common = commonVersions(state.versions, ones, other)
    const key = common.map(({ cid }) => cid).join()
    const merged = known.get(key) ?? merge(common)
    known.set(key, merged)
    return (await merged).entries
  }

  async function merge ([first, ...others]: readonly NameVersion[]): Promise<Merged> {
    let entries: Entries = (first && await open(first)) ?? new Map()
    const [done, copies] = [first === undefined ? [] : [first], [] as Copy[]]
    for (const other of others) {
      const merged = await mergeFolders(
        { base: await baseOf(done, other), ours: entries, theirs: await open(other) },
        {
          label: { author: authorOf(other), time: other.time ?? other.number },
          haveSameBytes: haveSameStoredBytes
        }
      )
      entries = merged.entries
      done.push(other)
      for (const copy of merged.copies) copies.push(copy)
    }
    return { entries, copies }
  }
  return await merge(headsOf(state))
}
