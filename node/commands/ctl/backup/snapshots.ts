/** Chooses a snapshot of a backup, and describes its files. */
import { versionOf } from '../../../../src/content/versions/record.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { listFolderOf } from '../../../features/backup/backup-folder.ts'
import { type FileList, listsIn, snapshotAt } from '../../../features/backup/file-lists.ts'
import { type CtlContext, DamageError, isForPerson, UsageError } from '../command.ts'
import { withTag } from '../lookup/resolve.ts'
import { describeList } from './version-count.ts'

/**
 * Returns `NAME@TAG`, which selects this file or version even if its name is not unique. Returns the CID for a pin
 * without a name.
 */
export const labelOf = (pin: Pin): string =>
  pin.name === '' ? pin.cid.toString() : withTag(versionOf(pin) ?? { name: pin.name, cid: pin.cid.toString() })

export const damagedList = (): DamageError =>
  new DamageError('the file list is damaged. Try an earlier one with --snapshot')

/** Returns the file lists of a snapshot. The number 0 selects the latest snapshot. */
export async function chooseSnapshot (folder: string, number: number): Promise<readonly FileList[]> {
  const lists = await listsIn(await listFolderOf(folder))
  if (lists.length === 0) {
    throw new UsageError(
      `${folder} has no snapshot. Either no file was ever backed up to it, or its folder pins was emptied`
    )
  }
  if (number !== 0 && !lists.some((list) => list.number === number)) {
    throw new UsageError(`${folder} has no snapshot ${number}. To list them, use "restore --snapshots"`)
  }
  return snapshotAt(lists, number || Infinity)
}

/** Returns the longest list of a snapshot. A sum of their sizes would be wrong, because lists can overlap. */
export const longestOf = (snapshot: readonly FileList[]): FileList | undefined =>
  snapshot.toSorted((one, other) => other.count - one.count)[0]

type Size = readonly [snapshot: number | undefined, list: FileList]

/** Returns a clause such as `snapshot 2 has only 1 file, but snapshot 1 has 3`. */
export const compareSizes = async (context: CtlContext, [later, few]: Size, [earlier, many]: Size): Promise<string> =>
  `snapshot ${later} has only ${await describeList(context, few)}, but snapshot ${earlier} has ${
    isForPerson(context) ? await describeList(context, many) : many.count
  }`

/**
 * Returns true if the file count of an earlier snapshot is over twice that of a later one, which suggests that the
 * cluster was rebuilt or emptied.
 */
export const isMuchLarger = (earlier: number, later: number): boolean => earlier > 2 * later

/** Prints a warning if earlier snapshots have over twice as many files as this one. */
export async function warnOfLarger (context: CtlContext, folder: string, snapshot: readonly FileList[]): Promise<void> {
  const [longest, first] = [longestOf(snapshot), snapshot.at(-1)?.number ?? 0]
  if (longest === undefined) return
  const larger = (await listsIn(await listFolderOf(folder)))
    .filter(({ number, count }) => number < first && isMuchLarger(count, longest.count))
  const last = larger.pop()
  if (last === undefined) return
  const others = larger.length === 0 ? '' : ` The same goes for ${snapshotsText(larger)}.`
  const sizes = await compareSizes(context, [snapshot[0]?.number, longest], [last.number, last])
  context.err(`warning: ${sizes}. To use that one, add --snapshot ${last.number}.${others}\n`)
}

/** Formats the snapshot numbers of file lists, such as `snapshots 1-3, 7`. */
export function snapshotsText (lists: readonly FileList[]): string {
  const numbers = new Set(lists.map(({ number }) => number).sort((one, other) => one - other))
  const ranges = [...numbers].filter((number) => !numbers.has(number - 1)).map((first) => {
    let last = first
    while (numbers.has(last + 1)) last++
    return last === first ? `${first}` : `${first}-${last}`
  })
  return `${numbers.size === 1 ? 'snapshot' : 'snapshots'} ${ranges.join(', ')}`
}
