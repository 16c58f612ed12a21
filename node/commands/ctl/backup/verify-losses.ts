/** Lists what the snapshots of a backup have lost, and implements `pinswarm backup --accept-loss`. */
import { basename } from 'node:path'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { ArchiveCheck } from '../../../../src/features/backup/archive-check.ts'
import type { BackupFile, BlockArchive } from '../../../../src/features/backup/archive.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { type AbsentRecord, readAbsent, saveAbsent } from '../../../features/backup/absent-record.ts'
import { type CountedLoss, saveAccepted } from '../../../features/backup/accepted-losses.ts'
import { listFolderOf, withArchive } from '../../../features/backup/backup-folder.ts'
import { checkLists } from '../../../features/backup/check-lists.ts'
import { filesOf, listsIn, snapshotAt } from '../../../features/backup/file-lists.ts'
import { recordsWithoutList } from '../../../features/backup/uncopied.ts'
import type { CtlContext } from '../command.ts'
import { labelOf } from './snapshots.ts'
import { damagedText, incompleteText, lostListText } from './verify.ts'

export interface BackupLoss extends CountedLoss {
  readonly text: string
  /** Undefined if a list of files is lost. */
  readonly file?: BackupFile
}

/** Returns the files that were copied but cannot be read, and the lists that are lost. It hashes no file content. */
export async function lossesOf (
  { signal, job }: CtlContext,
  folder: string,
  archive: BlockArchive
): Promise<readonly BackupLoss[]> {
  const listFolder = await listFolderOf(folder)
  const onProgress = (): void => job?.report('progress')
  const check = new ArchiveCheck(archive, { signal, onProgress })
  const { incomplete, damaged } = await checkLists(await listsIn(listFolder), check, onProgress)
  return [
    ...(await recordsWithoutList(listFolder)).map((path) => ({
      key: basename(path),
      count: 1,
      text: lostListText(path)
    })),
    ...damaged.filter(({ copy }) => copy === undefined)
      .map((each) => ({ key: basename(each.list.path), count: 1, text: damagedText(each) })),
    ...incomplete.filter(({ wasCopied }) => wasCopied)
      .map((file) => ({ key: file.pin.cid.toString(), count: file.loss.count, text: incompleteText(file), file }))
  ]
}

export function warnOf ({ err }: CtlContext, lines: readonly string[]): void {
  for (const line of lines) err(`${printable(line.toWellFormed())}\n`)
}

export const absentText = (pin: Pin): string => `${labelOf(pin)}: no machine has its content`

/** Accepts the pins of the latest snapshot whose content no machine had, and returns a line about each. */
async function acceptAbsent (folder: string): Promise<readonly string[]> {
  const [record, lines]: [AbsentRecord, string[]] = [await readAbsent(folder), []]
  if (record.size === 0) return []
  for await (const { pin } of filesOf(snapshotAt(await listsIn(await listFolderOf(folder))), () => {})) {
    if (!record.has(pin.cid.toString())) continue
    record.set(pin.cid.toString(), 'accepted')
    lines.push(absentText(pin))
  }
  await saveAbsent(folder, record)
  return lines.sort()
}

export async function acceptLoss (context: CtlContext, folder: string): Promise<void> {
  const losses = await withArchive(folder, 'check', context, async (archive) => {
    const found = await lossesOf(context, folder, archive)
    await saveAccepted(folder, found)
    return [...found.map(({ text }) => text), ...await acceptAbsent(folder)]
  })
  warnOf(context, losses)
  await context.out.value({ accepted: losses.length }, () =>
    losses.length === 0
      ? 'The backup has no known loss.\n'
      : `Accepted ${plural(losses.length, 'loss', 'losses')}. A backup job fails again only if more is lost.\n`)
}
