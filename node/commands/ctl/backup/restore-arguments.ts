/** Resolves the arguments of `restore` that are neither a name nor `NAME@TAG`: times, and paths inside names. */
import { printable } from '../../../../src/base/encoding/printable.ts'
import { listFolderOf } from '../../../features/backup/backup-folder.ts'
import { type FileList, filesOf, listsIn } from '../../../features/backup/file-lists.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { matchNames, onlyPin, withTag } from '../lookup/resolve.ts'
import { nameAround, nameRestoreCommand } from '../lookup/restore-advice.ts'
import { withBackup } from './open-backup.ts'

async function has (lists: readonly FileList[], cid: string): Promise<boolean> {
  for await (const { pin } of filesOf(lists, () => {})) if (pin.cid.toString() === cid) return true
  return false
}

/**
 * Replaces each `NAME@TIME` by the CID of the version that `get --backup` reads for it. Throws if that version is only
 * in an earlier snapshot, or if an argument is a path inside a published name. `number` is the value of `--snapshot`.
 */
export async function resolveArguments (
  context: CtlContext,
  folder: string,
  number: number,
  snapshot: readonly FileList[],
  texts: readonly string[]
): Promise<ReadonlyMap<string, string>> {
  const cids = new Map<string, string>()
  const source = printable(quoted(folder))
  // The caller has already printed the warnings about the snapshot.
  await withBackup({ ...context, err: () => {} }, folder, number, async (backup) => {
    for (const [text, match] of await matchNames({ ...context, backup }, texts)) {
      const name = nameAround(match)
      if (name !== undefined) {
        throw new UsageError(
          `${JSON.stringify(text)} is a path inside the name ${
            JSON.stringify(name)
          }, and a version is restored only as a whole. To download the path from the backup, use "get --backup". To put it back from a version that the cluster has, run: ${
            nameRestoreCommand(context, text)
          }`
        )
      }
      if (match.timed === undefined) continue
      const pin = onlyPin(context, text, match)
      cids.set(text, pin.cid)
      if (await has(snapshot, pin.cid)) continue
      for (const list of (await listsIn(await listFolderOf(folder))).toReversed()) {
        if (!await has([list], pin.cid)) continue
        throw new UsageError(
          `only earlier snapshots have that version. To restore it, run: ${context.sameMachine} restore ${source} --snapshot ${list.number} ${
            printable(quoted(withTag(pin)))
          }`
        )
      }
    }
  })
  return cids
}
