/** `pinswarm backup`. */
import { resolve } from 'node:path'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { healthApi } from '../../../../src/api/definitions/health.ts'
import { type BackupFile, requireComplete } from '../../../../src/backup/archive.ts'
import { backUpFile, backupFileOf } from '../../../../src/backup/back-up.ts'
import { systemClock } from '../../../../src/component.ts'
import { plural } from '../../../../src/encoding/counts.ts'
import type { JsonObject } from '../../../../src/encoding/go/json.ts'
import { printable } from '../../../../src/encoding/printable.ts'
import { pinFromJson } from '../../../../src/pin/pin-json.ts'
import { catchesUp } from '../../../../src/records/progress.ts'
import { listFolderOf, withArchive } from '../../../backup/backup-folder.ts'
import { isIntact, listsIn, saveList } from '../../../backup/file-lists.ts'
import { codeOf } from '../../../system/files.ts'
import { command, type CommandContext, DamageError, toggle, UsageError } from '../command.ts'
import { timeoutOf } from '../commands/cat.ts'
import { humanBytes } from '../format/humanize.ts'
import { resolveCids } from '../names/resolve.ts'
import { duration } from '../pin-options.ts'
import { filterFlags, filterOf } from '../selection.ts'
import { chooseSnapshot, forEachFile, snapshotFlag, withStatus } from './each-file.ts'
import { remoteCluster, rethrow } from './remote-cluster.ts'

const backupFlags = {
  ...filterFlags,
  searchTimeout: duration('how long to search for each block, such as 5m (default: 60s)'),
  verify: toggle('hash the backup instead of adding to it; this needs no running cluster'),
  snapshot: { ...snapshotFlag, help: `with --verify, ${snapshotFlag.help}` }
} as const
type Context = CommandContext<typeof backupFlags>

async function* selectedPins ({ client, flags, signal }: Context, cids: readonly string[]): AsyncGenerator<JsonObject> {
  for (const cid of new Set(cids)) yield await client.allocation(cid, { signal })
  if (cids.length === 0) yield* client.allocations({ ...filterOf(flags), filter: 'pin,meta-pin', signal })
}

/** Returns the cause and the remedy if the pinset has lost changes, or does not receive some within a few seconds. */
async function whyIncomplete ({ client, signal, program }: Context): Promise<string | undefined> {
  const read = async () => await clientOf(healthApi, client, { signal }).sync().catch(rethrow)
  if (!await catchesUp(read, systemClock, { signal })) {
    return `this machine is still receiving the file list. Follow it with "${program} health sync"`
  }
  return (await read()).lostChanges === true
    ? `the file list of this machine has lost changes. Follow the advice of "${program} health replication"`
    : undefined
}

async function write (context: Context, folder: string, names: readonly string[]): Promise<void> {
  const { client, flags, out, program } = context
  const connect = (signal: AbortSignal) => remoteCluster(client, signal, timeoutOf(flags))
  const [doubt, cids] = [await whyIncomplete(context), await resolveCids(context, names)]
  const scope = names.length > 0 || filterOf(flags) !== undefined ? 'selection' : 'all'
  let listed = 0
  async function* files (): AsyncGenerator<BackupFile> {
    const source = connect(context.signal)
    for await (const pin of selectedPins(context, cids)) {
      listed++
      yield await backupFileOf(pinFromJson(pin), source)
    }
  }
  const result = await withArchive(folder, 'write', context, async (archive) => {
    const lists = await listFolderOf(folder)
    if ((await listsIn(lists)).length === 0) context.err(`Starting a new backup in ${printable(resolve(folder))}\n`)
    // A list that may lack files must not hide those of the earlier snapshots.
    const list = await withStatus(
      context,
      () => `listing ${plural(listed, 'file')}`,
      async () => await saveList(lists, files(), doubt === undefined ? scope : 'selection')
    )
    if (list === undefined) {
      throw new UsageError(
        `nothing was backed up: ${scope === 'all' ? 'the cluster has no files' : 'no file matches the filter'}`
      )
    }
    const { done, failed } = await forEachFile(
      context,
      [list],
      () => `${humanBytes(archive.bytes.written)} new`,
      (signal) => {
        const source = connect(signal)
        return async (file) => await backUpFile(file, source, archive, { signal })
      }
    )
    return {
      snapshot: list.number,
      complete: done,
      incomplete: Math.max(failed, list.count - done),
      new_bytes: archive.bytes.written
    }
  }).catch((cause: unknown) => {
    if (codeOf(cause) !== 'ENOSPC' && codeOf(cause) !== 'EDQUOT') throw cause
    throw new Error(`the disk of ${folder} is full. Free some space, and run the command again to continue`, { cause })
  })
  const news = result.new_bytes === 0 ? 'no new content' : `${humanBytes(result.new_bytes)} of new content`
  await out.value(
    result,
    () => `Backed up ${plural(result.complete, 'file')} as snapshot ${result.snapshot}, with ${news}.\n`
  )
  if (result.incomplete > 0) {
    throw new Error(
      `${
        plural(result.incomplete, 'file is', 'files are')
      } incomplete. Check "${program} status", and run the backup again`
    )
  }
  if (doubt !== undefined) throw new Error(`files may be missing, because ${doubt}, and run the backup again`)
}

async function verify (context: Context, folder: string): Promise<void> {
  const { flags, out, err } = context
  const snapshot = await chooseSnapshot(folder, flags.snapshot)
  for (const list of await listsIn(await listFolderOf(folder))) {
    const isOther = !snapshot.some(({ path }) => path === list.path)
    if (isOther && !await isIntact(list)) err(`warning: the file list of snapshot ${list.number} is damaged\n`)
  }
  await withArchive(folder, 'check', context, async (archive) => {
    const progress = (): string => `${humanBytes(archive.bytes.read)} read`
    const damaged = await withStatus(context, progress, async () => await archive.verify())
    const bytes = archive.bytes.read
    for (const { path, lost } of damaged) {
      const state = lost === 0
        ? 'but the backup has all of its blocks intact'
        : `and ${plural(lost, 'block is', 'blocks are')} lost`
      err(`${printable(path)} is damaged or missing, ${state}\n`)
    }
    const { done, failed, hasDamagedList } = await forEachFile(
      context,
      snapshot,
      progress,
      (signal) => async (file) => await requireComplete(file, archive, { signal })
    )
    const [number = 0, lost] = [snapshot[0]?.number, damaged.reduce((sum, car) => sum + car.lost, 0)]
    await out.value(
      { snapshot: number, complete: done, incomplete: failed, hashed_bytes: bytes, lost_blocks: lost },
      () =>
        `Hashed ${humanBytes(bytes)}. Snapshot ${number} has ${plural(done, 'complete file')}${
          failed > 0 ? ` and ${plural(failed, 'incomplete file')}` : ''
        }.\n`
    )
    if (failed > 0 || hasDamagedList) {
      throw new DamageError(
        'the backup is incomplete. Run it again without --verify to copy what the cluster still has'
      )
    }
    if (lost > 0) {
      throw new DamageError('other snapshots have lost content. Check the disk, and back up to a new folder')
    }
  })
}

export const backup = command({
  usage: '<folder> [NAME|CID]…',
  description:
    `Copies all files of the cluster, or the selected ones, into a folder, with their names, numbers of copies and metadata.
"restore" brings them back. The content is stored in standard CAR files, without encryption.

Another run copies only what is new, and continues an interrupted one. If the list of files has changed, it is saved as a
new snapshot. Nothing is ever deleted from a backup.

The exit code is 0 only if every file is complete. With --verify, damage gives the exit code 4.`,
  examples: [
    ['backup /mnt/usb/cluster', 'back up everything'],
    ['backup /mnt/usb/cluster photos', 'back up one folder'],
    ['backup --verify /mnt/usb/cluster', 'check that the backup is intact']
  ],
  flags: backupFlags,
  isOffline: ({ verify }) => verify,
  run: async (context) => {
    const { args: [folder = '', ...names], flags } = context
    const hasFilter = filterOf(flags) !== undefined
    if (folder === '') throw new UsageError('give the folder of the backup, as in: backup /mnt/usb/cluster')
    if (names.length > 0 && hasFilter) throw new UsageError('give either names or a filter')
    if (flags.verify && (names.length > 0 || hasFilter)) {
      throw new UsageError('--verify checks the whole backup, and takes no selection')
    }
    if (!flags.verify && flags.snapshot !== 0) throw new UsageError('--snapshot needs --verify')
    await (flags.verify ? verify(context, folder) : write(context, folder, names))
  }
})
