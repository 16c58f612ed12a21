/** `pinswarm backup`. */
import { resolve } from 'node:path'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { healthApi } from '../../../../src/api/definitions/health.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import type { BackupFile } from '../../../../src/features/backup/archive.ts'
import { backupFileOf } from '../../../../src/features/backup/back-up.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import { reportingProgress } from '../../../client/job-progress.ts'
import { hasFileList, remoteCluster, rethrow, stillReceiving } from '../../../client/remote-cluster.ts'
import { listFolderOf, requireLocalFolder, withArchive } from '../../../features/backup/backup-folder.ts'
import { type FileList, listsIn, saveList, snapshotAt } from '../../../features/backup/file-lists.ts'
import { leftOutMessage } from '../../../features/jobs/job.ts'
import { codeOf } from '../../../system/files.ts'
import { quoted } from '../../invocation.ts'
import { command, type CommandContext, toggle, UsageError } from '../command.ts'
import { duration, timeoutOf } from '../flags/duration.ts'
import { filterFlags, filterOf, listWithVersions } from '../flags/selection.ts'
import { humanBytes } from '../format/humanize.ts'
import { createsJob, timingFlags } from '../jobs/timing.ts'
import { resolveCids } from '../lookup/resolve.ts'
import { snapshotFlag } from './backup-flags.ts'
import { copyFiles, offlineServers } from './copy-files.ts'
import { withStatus } from './each-file.ts'
import { requireJobBackup } from './job-guards.ts'
import { compareSizes, isMuchLarger, labelOf, longestOf } from './snapshots.ts'
import { absentText, acceptLoss, warnOf } from './verify-losses.ts'
import { verifyPart } from './verify-part.ts'
import { verify } from './verify.ts'
import { VersionCount } from './version-count.ts'

const backupFlags = {
  ...timingFlags,
  ...filterFlags,
  searchTimeout: duration('how long to search for each block, such as 5m (default: 60s)'),
  verify: toggle('hash the backup instead of adding to it; this needs no running cluster'),
  acceptLoss: toggle(
    'list what the backup has lost, and the pins whose content no machine has, and stop failing for them'
  ),
  snapshot: { ...snapshotFlag, help: 'with --verify, the number of the only snapshot whose files to check' }
} as const
type Context = CommandContext<typeof backupFlags>

async function* selectedPins ({ client, flags, signal }: Context, cids: readonly string[]): AsyncGenerator<JsonObject> {
  for (const cid of new Set(cids)) yield await client.allocation(cid, { signal })
  if (cids.length > 0) return
  yield* listWithVersions(
    { ...filterOf(flags) },
    (each) => client.allocations({ ...each, filter: 'pin,meta-pin', signal })
  )
}

/**
 * Returns a message with the cause and the remedy if the peer's pinset is incomplete, and undefined otherwise. The
 * pinset is incomplete if the peer has lost changes, or does not catch up with the cluster within a few seconds.
 */
async function whyIncomplete ({ client, signal, program }: Context): Promise<string | undefined> {
  if (!await hasFileList(client, signal)) {
    return `${stillReceiving}. Follow it with "${program} health sync". If the machine that made the missing changes will not return, run "${program} health sync --give-up"`
  }
  return (await clientOf(healthApi, client, { signal }).sync().catch(rethrow)).lostChanges === true
    ? `the pinset of this machine has lost changes. Follow the advice of "${program} health replication"`
    : undefined
}

/**
 * Warns if a full backup has less than half as many files as the previous snapshot, which can happen after a server was
 * rebuilt.
 */
async function warnOfShrinking (
  context: Context,
  folder: string,
  list: FileList,
  lists: readonly FileList[]
): Promise<void> {
  const previous = snapshotAt(lists, list.number - 1)
  const [number, longest] = [previous[0]?.number, longestOf(previous)]
  if (list.scope !== 'all' || longest === undefined || !isMuchLarger(longest.count, list.count)) return
  const sizes = await compareSizes(context, [list.number, list], [number, longest])
  context.err(
    `warning: ${sizes}. If this cluster has lost them, bring them back with: ${context.program} restore ${
      printable(quoted(folder))
    } --snapshot ${number}\n`
  )
}

async function write (context: Context, folder: string, names: readonly string[]): Promise<void> {
  const { client, flags, out, program } = context
  const [doubt, cids] = [await whyIncomplete(context), await resolveCids(context, names)]
  const scope = names.length > 0 || filterOf(flags) !== undefined ? 'selection' : 'all'
  let listed = 0
  const listedVersions = new VersionCount()
  async function* files (): AsyncGenerator<BackupFile> {
    const source = remoteCluster(client, context.signal, timeoutOf(flags))
    for await (const pin of selectedPins(context, cids)) {
      listed++
      const decoded = pinFromJson(pin)
      listedVersions.add(decoded)
      yield await backupFileOf(decoded, source)
    }
  }
  const markForJob = await requireJobBackup(context, folder, cids)
  const { copied: { versions, skipped, absent, firstFailed }, loss, ...result } = await withArchive(
    folder,
    'write',
    context,
    async (archive) => {
      await markForJob?.()
      const lists = await listFolderOf(folder)
      const earlier = await listsIn(lists)
      if (earlier.length === 0) context.err(`Starting a new backup in ${printable(resolve(folder))}\n`)
      // If the pinset may be incomplete, save the list with the scope `selection`, which extends the earlier lists. The
      // scope `all` would supersede them, and so hide any files that this peer's pinset lacks.
      const list = await withStatus(
        context,
        () => `listing ${listedVersions.describe(context, listed)}`,
        async () => await saveList(lists, files(), doubt === undefined ? scope : 'selection')
      )
      if (list === undefined) {
        throw new UsageError(
          `nothing was backed up: ${scope === 'all' ? 'the cluster has no files' : 'no file matches the filter'}`
        )
      }
      await warnOfShrinking(context, folder, list, earlier)
      const copied = await copyFiles(context, list, { folder, archive }, timeoutOf(flags))
      warnOf(context, copied.absent.map(absentText).sort())
      return {
        copied,
        snapshot: list.number,
        complete: copied.done,
        incomplete: Math.max(copied.failed.length + copied.skipped.length, list.count - copied.done),
        accepted: copied.skipped.length - copied.absent.length,
        new_bytes: archive.bytes.written,
        loss: await verifyPart(context, folder, archive, timeoutOf(flags))
      }
    }
  ).catch((cause: unknown) => {
    if (codeOf(cause) !== 'ENOSPC' && codeOf(cause) !== 'EDQUOT') throw cause
    throw new Error(`the disk of ${folder} is full. Free some space, and run the command again to continue`, { cause })
  })
  const news = result.new_bytes === 0 ? 'no new content' : `${humanBytes(result.new_bytes)} of new content`
  const accepted = result.accepted === 0
    ? ''
    : ` Left out ${plural(result.accepted, 'file')} whose loss you have accepted.`
  await out.value(
    result,
    () =>
      `Backed up ${
        versions.done.describe(context, result.complete)
      } as snapshot ${result.snapshot}, with ${news}.${accepted}\n`
  )
  if (loss !== undefined) throw loss
  const failed = result.incomplete - skipped.length
  if (failed > 0) {
    const first = firstFailed === undefined ? '' : `${failed === 1 ? ':' : ', such as'} ${printable(firstFailed)}`
    const offline = await offlineServers(context) ?? []
    const remedy = offline.length === 0 ? `Check "${program} status"` : `Start ${printable(shortList(offline))}`
    throw new Error(
      `${
        versions.failed.withVerb(context, failed, ['is', 'are'])
      } incomplete${first}. ${remedy}, and run the backup again`
    )
  }
  if (doubt !== undefined) throw new Error(`files may be missing, because ${doubt}, and run the backup again`)
  if (absent.length === 0) return
  context.job?.report(leftOutMessage(absent.map(labelOf)))
  context.job?.report('stored')
  throw new Error(
    `no machine has the content of ${
      plural(absent.length, 'file')
    }. Everything else was backed up. Add that content, remove the pins, or accept the loss with: ${program} backup --accept-loss ${
      printable(quoted(folder))
    }`
  )
}

export const backup = command({
  usage: '<folder> [NAME|CID]…',
  description:
    `Copies all files of the cluster, or the selected ones, into a folder, with their names, numbers of copies and metadata.
"restore" brings them back, and "get --backup" reads one without a cluster. The content is stored in standard CAR files, without encryption.

Another run copies only what is new, and continues an interrupted one. If the list of files has changed, it is saved as a
new snapshot. Nothing is ever deleted from a backup.

With --every or --at, the server of this machine runs the command, and saves it as a job if it succeeds. \`jobs\` lists and removes jobs.

The exit code is 0 only if every file is complete, except for those of --accept-loss. --verify checks all snapshots, and exits with 4 if anything that was copied cannot be read.`,
  examples: [
    ['backup /mnt/usb/cluster', 'back up everything'],
    ['backup /mnt/usb/cluster --every 1d', 'do that now, and then every day'],
    ['backup /mnt/usb/cluster --at 03:00', 'do that now, and then every night'],
    ['backup /mnt/usb/cluster photos', 'back up one folder'],
    ['backup --verify /mnt/usb/cluster', 'check that the backup is intact']
  ],
  flags: backupFlags,
  isOffline: ({ verify, acceptLoss }) => verify || acceptLoss,
  run: async (context) => {
    const { args: [folder = '', ...names], flags } = context
    const hasFilter = filterOf(flags) !== undefined
    if (folder === '') throw new UsageError('give the folder of the backup, as in: backup /mnt/usb/cluster')
    requireLocalFolder(folder)
    if (names.length > 0 && hasFilter) throw new UsageError('give either names or a filter')
    if (flags.verify && (names.length > 0 || hasFilter)) {
      throw new UsageError('--verify checks the whole backup, and takes no selection')
    }
    if (!flags.verify && flags.snapshot !== 0) throw new UsageError('--snapshot needs --verify')
    if (createsJob(flags)) {
      return await (await import('../jobs/create.ts')).createBackupJob(context, backupFlags)
    }
    if (flags.acceptLoss && (flags.verify || names.length > 0 || hasFilter)) {
      throw new UsageError('--accept-loss takes only the folder of the backup')
    }
    if (flags.acceptLoss) await acceptLoss(context, folder)
    else {
      await (flags.verify
        ? verify(context, folder, flags.snapshot)
        : reportingProgress(context, async () => await write(context, folder, names)))
    }
    return 0
  }
})
