/** Finds the signs that a merge would do harm although each of its steps is valid. */
import { formatCount } from '../../base/encoding/counts.ts'
import { shortList } from '../../base/format-list.ts'
import { parentsOf } from '../../content/ipfs/dag/path-below.ts'
import type { Copy } from '../../content/versions/merge/three-way.ts'
import type { MergeChanges } from './merge-changes.ts'
import { hadDigest, maxEarlier } from './record.ts'
import type { StoredView } from './stored-view.ts'
import type { Comparison, Decision, Outline } from './types.ts'

/** A merge may always remove or replace up to this number of files. */
const fewFiles = 10

/** Returns true if so many files are more than an ordinary change affects. */
export const isMost = (count: number, total: number): boolean => count > fewFiles && count * 2 > total

interface MergeResult {
  readonly uploads: ReadonlyMap<string, string>
  readonly copies: readonly Copy[]
  /** The entries that become public although the local folder does not have them. */
  readonly unseen: readonly string[]
}

interface Losses {
  readonly removed: readonly string[]
  readonly replaced: readonly string[]
  /** The number of files of the base, without those that the name has already lost. */
  readonly total: number
}

async function lossesOf (input: Comparison, stored: StoredView, { old, moved, base }: MergeChanges): Promise<Losses> {
  const [removed, replaced] = [[] as string[], [] as string[]]
  let total = [...base].filter(([path, each]) => !each.isFolder && each.isWithdrawn !== true && !old.has(path)).length
  for (const [path, entry] of old) {
    if (entry.isFolder || !await stored.hasRecorded(path, entry)) continue
    total++
    if (!moved.has(path)) (input.missing.has(path) ? removed : replaced).push(path)
  }
  return { removed, replaced, total }
}

function shrinkProblem ({ local, origin, present, changed }: Comparison, { removed, replaced, total }: Losses) {
  const count = removed.length + replaced.length
  const isAllOther = origin === 'path' && count > 1 && count === total
    && [...present].every(([path, { isFolder }]) => isFolder || changed.has(path))
  if (!isAllOther && !isMost(count, total)) return undefined
  return `${local.path} has ${replaced.length === 0 ? 'lost' : removed.length === 0 ? 'changed' : 'lost or changed'} ${
    formatCount(count)
  } of the ${formatCount(total)} files that it had. Check that it is the same folder, and complete`
}

/** Returns the nearest folder above a path that is both in the base and on the disk. */
const knownParent = ({ present }: Comparison, path: string): string =>
  [...parentsOf(path)].find((each) => present.has(each)) ?? ''

/** Lists the files that have gone back to an earlier state, as after a restore from an older backup. */
async function olderFiles (input: Comparison, stored: StoredView, { removed, replaced }: Losses) {
  const { local, origin, present, moves } = input
  function isBackdated (path: string): boolean {
    const [now, before] = [local.statOf(path), present.get(path)]
    return now?.isMount === before?.isMount && (now?.mtime ?? Infinity) < (before?.changedAt ?? -Infinity)
  }
  // A rename keeps the date of a file or folder, but gives the folder that it leaves the current time.
  const arrived = [...moves].flatMap(([path, from]) =>
    isBackdated(knownParent(input, from)) ? [] : [path, ...parentsOf(path)]
  )
  const renamed = new Set([...new Set(arrived)].filter((path) => path !== '' && isBackdated(path)))
  const isRestored = (path: string): boolean =>
    isBackdated(path) && ![path, ...parentsOf(path)].some((each) => renamed.has(each))
  // Deleting a file gives its folder the current time. With a foreign record, each removal needs a decision anyway.
  const older = origin === 'foreign' ? [] : removed.filter((path) => isRestored(knownParent(input, path)))
  for (const path of replaced.filter(isRestored)) {
    const [entry = { isFolder: false }, digest = ''] = [present.get(path), await local.digestOf(path)]
    const mayHaveHad = hadDigest(entry, digest) || entry.earlier?.length === maxEarlier
    if (mayHaveHad || await stored.hasHad(path)) older.push(path)
  }
  return older
}

/** Lists the files that the user has added or changed, and that someone has removed from the name. */
async function readded (input: Comparison, stored: StoredView, { uploads }: MergeResult): Promise<readonly string[]> {
  const { local, record, present, changed, moves, carried, hashed, options: { share, isUnattended } } = input
  const isStored = async (path?: string) => path !== undefined && await stored.nodeOf(path) !== undefined
  const paths: string[] = []
  for (const path of uploads.keys()) {
    // Someone who writes a file again in a private name does that on purpose. An old copy has an old date.
    const isOld = () => (local.statOf(path)?.mtime ?? 0) < (present.get(knownParent(input, path))?.changedAt ?? 0)
    if (!changed.has(path) || hashed.entries.get(path) === undefined || !(share || record.base.size === 0 || isOld())) {
      continue
    }
    if (await isStored(path) || await isStored(moves.get(path))) continue
    const isEdit = present.has(path) || (!moves.has(path) && carried.has(path) && !await isStored(carried.get(path)))
    if ((isEdit && isUnattended && share) || (!present.has(path) && await stored.hasHad(path))) paths.push(path)
  }
  return paths
}

export async function checkMerge (
  input: Comparison,
  stored: StoredView,
  changes: MergeChanges,
  result: MergeResult
): Promise<Pick<Outline, 'decisions' | 'removed' | 'returning'>> {
  const [{ local, record, hashed, options }, { copies, unseen }] = [input, result]
  const [name, losses] = [JSON.stringify(record.name), await lossesOf(input, stored, changes)]
  const [shrink, older] = [shrinkProblem(input, losses), await olderFiles(input, stored, losses)]
  const decisions: Decision[] = shrink === undefined ? [] : [{ kind: 'shrink', problem: shrink }]
  if (older.length > 0) {
    const problem = `these files have gone back to an older state, as after a restore from a backup: ${
      shortList(older)
    }`
    decisions.push({ kind: 'older', problem })
  }
  const isBlind = local.isEncrypted && options.sync === undefined && record.base.size === 0
    && record.isIncomplete !== true
  if (isBlind && copies.length > 1 && copies.length * 2 > [...hashed.entries.values()].filter(Boolean).length) {
    decisions.push({
      kind: 'duplicates',
      problem: `${name} already has ${
        formatCount(copies.length)
      } files with the same paths as in this folder. Comparing them needs a private key, so a merge would add a copy of each`
    })
  }
  if (unseen.length > 0) {
    decisions.push({
      kind: 'unseen',
      problem: `--share would also make these entries of ${name} public, which this folder lacks or leaves out: ${
        shortList(unseen)
      }`
    })
  }
  // A user who publishes by hand may send the files again that a private name has lost.
  const lost = options.share || options.isUnattended || options.sync !== undefined ? changes.returning : []
  return { decisions, removed: losses.removed, returning: [...lost, ...await readded(input, stored, result)] }
}
