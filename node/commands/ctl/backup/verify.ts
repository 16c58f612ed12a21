/** `pinswarm backup --verify`. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { listText } from '../../../../src/base/format-list.ts'
import { ArchiveCheck } from '../../../../src/features/backup/archive-check.ts'
import { listFolderOf, withArchive } from '../../../features/backup/backup-folder.ts'
import type { DamagedCar } from '../../../features/backup/car-archive.ts'
import { checkLists, type IncompleteFile, type ListFindings } from '../../../features/backup/check-lists.ts'
import { type FileList, filesOf, listsIn } from '../../../features/backup/file-lists.ts'
import { recordsWithoutList } from '../../../features/backup/uncopied.ts'
import { type CtlContext, DamageError } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { withStatus } from './each-file.ts'
import { chooseSnapshot, labelOf, snapshotsText } from './snapshots.ts'
import { VersionCount } from './version-count.ts'

export function incompleteText ({ pin, loss: { paths, count }, lists, wasCopied }: IncompleteFile): string {
  const where = snapshotsText(lists)
  if (!wasCopied) return `${labelOf(pin)}: listed in ${where}, but never copied completely`
  const inside = paths.includes('') ? '' : `: ${listText(paths, count)}`
  return `${labelOf(pin)}: ${inside === '' ? 'lost' : 'partly lost'} in ${where}${inside}`
}

export function damagedText ({ list, copy }: ListFindings['damaged'][number]): string {
  const rest = copy === undefined
    ? 'so files may be missing or have wrong options'
    : `but snapshot ${copy.number} has the same files`
  return `${list.path} is damaged, ${rest}`
}

export const lostListText = (record: string): string =>
  `the list of files beside ${record} is missing. To give up that snapshot, delete this file too`

export function carText ({ path, lost, hasIntactBlocks }: DamagedCar): string {
  if (lost > 0) return `${path} is damaged or missing, and ${plural(lost, 'block is', 'blocks are')} lost`
  const remedy = hasIntactBlocks
    ? 'Keep this file, because its other blocks are in use. Only a backup in a new folder is free of this notice'
    : 'To end this notice, delete this file and its .index file'
  return `${path} is damaged or missing, but needs no repair: the backup has all of its blocks intact. ${remedy}`
}

/** Checks that the backup has all content of a snapshot. The number 0 selects all snapshots. */
export async function verify (context: CtlContext, folder: string, number: number): Promise<void> {
  const { out, err, signal } = context
  const snapshot = await chooseSnapshot(folder, number)
  const listFolder = await listFolderOf(folder)
  const all = await listsIn(listFolder)
  const isChecked = (list: FileList): boolean => number === 0 || snapshot.some(({ path }) => path === list.path)
  const warn = (line: string): void => err(`${printable(line.toWellFormed())}\n`)
  await withArchive(folder, 'check', context, async (archive) => {
    const progress = (): string => `${humanBytes(archive.bytes.read)} read`
    const cars = await withStatus(context, progress, async () => await archive.verify())
    const [bytes, check] = [archive.bytes.read, new ArchiveCheck(archive, { signal })]
    for (const car of cars) warn(carText(car))
    const { incomplete, damaged } = await withStatus(context, progress, async () => await checkLists(all, check))
    const found = incomplete.filter(({ lists }) => lists.some(isChecked))
    const records = number === 0 ? await recordsWithoutList(listFolder) : []
    for (const path of records) warn(lostListText(path))
    for (const line of [...damaged.map(damagedText), ...found.map(incompleteText)]) warn(line)

    const counts = { complete: 0, incomplete: 0 }
    const versions = { complete: new VersionCount(), incomplete: new VersionCount() }
    for await (const file of filesOf(snapshot, () => {})) {
      const state = await check.lossOf(file) === undefined ? 'complete' : 'incomplete'
      counts[state]++
      versions[state].add(file.pin)
    }
    const describe = (state: keyof typeof counts): string =>
      versions[state].describe(context, counts[state], `${state} `)
    const [lostFiles, lostBlocks] = [
      found.filter(({ wasCopied }) => wasCopied),
      cars.reduce((sum, { lost }) => sum + lost, 0)
    ]
    const shown = snapshot[0]?.number ?? 0
    await out.value(
      {
        snapshot: shown,
        ...counts,
        hashed_bytes: bytes,
        lost_blocks: lostBlocks,
        lost_files: lostFiles.length,
        never_copied: found.length - lostFiles.length
      },
      () =>
        `Hashed ${humanBytes(bytes)}. Snapshot ${shown} has ${describe('complete')}${
          counts.incomplete > 0 ? ` and ${describe('incomplete')}` : ''
        }.\n`
    )
    const hasLostList = damaged.some(({ list, copy }) =>
      isChecked(list) && (copy === undefined || snapshot.some(({ path }) => path === list.path))
    )
    if (lostFiles.length + lostBlocks > 0 || hasLostList) {
      throw new DamageError(
        'the backup has lost content. Check the backup disk. Then run `backup` without --verify to copy what the cluster still has. If the loss remains, start a backup in a new folder'
      )
    }
    if (records.length > 0) {
      throw new DamageError(`the backup has lost ${plural(records.length, 'snapshot')}, as reported above`)
    }
    if (number === 0 && all.length > 1 && found.length === 0) err(`All ${all.length} snapshots are complete.\n`)
  })
}
