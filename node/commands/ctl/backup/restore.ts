/** `pinswarm restore`. */
import { selectionQuery } from '../../../../src/api/client/query.ts'
import { pinSelection } from '../../../../src/api/query.ts'
import { IncompleteFileError, requireComplete } from '../../../../src/backup/archive.ts'
import { restoreFile } from '../../../../src/backup/restore.ts'
import { plural } from '../../../../src/encoding/counts.ts'
import { printable } from '../../../../src/encoding/printable.ts'
import { isVersion, versionOf } from '../../../../src/names/record.ts'
import { pinToJson } from '../../../../src/pin/pin-json.ts'
import type { Pin } from '../../../../src/pin/pin.ts'
import { meets } from '../../../../src/pin/selection.ts'
import { isShared } from '../../../../src/pin/sharing.ts'
import { listFolderOf, withArchive } from '../../../backup/backup-folder.ts'
import { type FileList, filesOf, listsIn } from '../../../backup/file-lists.ts'
import { command, type CommandContext, DamageError, toggle, UsageError } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { formatDate } from '../format/table.ts'
import { parseCid } from '../ids.ts'
import { isName, publishedPrefix } from '../names/resolve.ts'
import { filterFlags, filterOf } from '../selection.ts'
import { chooseSnapshot, forEachFile, labelOf, snapshotFlag } from './each-file.ts'
import { remoteCluster } from './remote-cluster.ts'

const restoreFlags = {
  ...filterFlags,
  includeExpired: toggle('also restore files whose expiry has passed, without an expiry'),
  list: toggle('list the files instead of restoring them'),
  snapshots: toggle('list the snapshots of the backup'),
  snapshot: snapshotFlag
} as const
type Context = CommandContext<typeof restoreFlags>
type Selector = (pin: Pin) => boolean

/** Lists the names that select a pin. A published name selects all of its versions. */
function argumentsOf (pin: Pin): readonly string[] {
  const [published, label] = [versionOf(pin)?.name, labelOf(pin)]
  return [
    pin.name,
    label,
    ...published === undefined ? [] : [published, publishedPrefix + published, publishedPrefix + label]
  ]
}

/** Returns the test for the selected files. Throws unless each name, and the filter, matches at least one. */
async function selectorOf ({ args: [, ...names], flags }: Context, snapshot: readonly FileList[]): Promise<Selector> {
  const filter = filterOf(flags)
  if (names.length === 0 && filter === undefined) return () => true
  const conditions = pinSelection(selectionQuery(filter ?? {})) ?? {}
  const wanted = new Set(names.map((text) => isName(text) ? text.normalize() : parseCid(text)))
  // A name that looks like a CID never selects a file.
  const keysOf = (pin: Pin): string[] => [
    pin.cid.toString(),
    ...argumentsOf(pin).map((text) => text.normalize()).filter((text) => wanted.has(text) && isName(text))
  ]
  const selects: Selector = (pin) =>
    meets(conditions, pin) && (wanted.size === 0 || keysOf(pin).some((key) => wanted.has(key)))
  const missing = new Set(wanted)
  for await (const { pin } of filesOf(snapshot, () => {})) {
    if (!selects(pin)) continue
    for (const key of keysOf(pin)) missing.delete(key)
    if (missing.size === 0) return selects
  }
  const [name] = missing
  throw new UsageError(
    `snapshot ${snapshot[0]?.number} has no file ${
      name === undefined ? 'that matches the filter' : JSON.stringify(name)
    }. ${
      name?.includes('/') === true ? 'A folder is restored only as a whole. ' : ''
    }See its files with --list, and the earlier snapshots with --snapshots`
  )
}

async function listSnapshots ({ out }: Context, folder: string): Promise<void> {
  for (const { number, time, scope, count } of await listsIn(await listFolderOf(folder))) {
    const files = `${plural(count, 'file')}${scope === 'all' ? '' : ' (a selection)'}`
    await out.value(
      { snapshot: number, time, scope, files: count },
      () => `snapshot ${number}  ${formatDate(Date.parse(time), 'seconds')}  ${files}\n`
    )
  }
}

const damagedList = (): DamageError => new DamageError('the file list is damaged. Try an earlier one with --snapshot')

async function listFiles (
  context: Context,
  folder: string,
  snapshot: readonly FileList[],
  selects: Selector
): Promise<void> {
  const damaged = new Set<FileList>()
  await withArchive(folder, 'read', context, async (archive) => {
    for await (const file of filesOf(snapshot, (list) => damaged.add(list))) {
      const { pin } = file
      if (!selects(pin)) continue
      const complete = await requireComplete(file, archive, context).then(() => true, (error: unknown) => {
        if (error instanceof IncompleteFileError) return false
        throw error
      })
      await context.out.value(
        { ...pinToJson(pin), complete },
        () =>
          `${formatDate(pin.timestamp ?? 0, 'seconds')}  ${printable(labelOf(pin))}${
            complete ? '' : '  (incomplete)'
          }\n`
      )
    }
  })
  if (damaged.size > 0) throw damagedList()
}

async function restoreFiles (
  context: Context,
  folder: string,
  snapshot: readonly FileList[],
  selects: Selector
): Promise<void> {
  const { client, flags, out, err, program } = context
  const counts = { restored: 0, repaired: 0, exists: 0, expired: 0, too_few_copies: 0 }
  /** The files and names that were shared. All versions of a name count as one. */
  const unshared = new Set<string>()
  const { failed, hasDamagedList } = await withArchive(
    folder,
    'read',
    context,
    async (archive) =>
      await forEachFile(context, snapshot, () => `${humanBytes(archive.bytes.read)} read`, (signal) => {
        const target = remoteCluster(client, signal)
        return async ({ pin, parts }) => {
          if (!selects(pin)) return
          const hasExpired = ({ expireAt = Infinity }: Pin): boolean => expireAt <= Date.now()
          const renewed = (each: Pin): Pin => hasExpired(each) ? { ...each, expireAt: undefined } : each
          const outcome = hasExpired(pin) && !flags.includeExpired
            ? 'expired'
            : await restoreFile({ pin: renewed(pin), parts: parts.map(renewed) }, archive, target, { signal })
          counts[outcome]++
          if (isShared(pin) && (outcome === 'restored' || outcome === 'too_few_copies')) {
            unshared.add(isVersion(pin) ? pin.name : pin.cid.toString())
          }
        }
      })
  )
  const result = {
    snapshot: snapshot[0]?.number ?? 0,
    ...counts,
    restored: counts.restored + counts.too_few_copies,
    failed
  }
  const line = (count: number, one: string, many: string, rest: string): string =>
    count === 0 ? '' : `${plural(count, one, many)} ${rest}\n`
  const changes = result.restored === 0 && counts.repaired > 0
    ? `Restored the content of ${plural(counts.repaired, 'file')} from snapshot ${result.snapshot}.\n`
    : `Restored ${plural(result.restored, 'file')} from snapshot ${result.snapshot}.\n`
      + line(counts.repaired, 'file had no copy, and has', 'files had no copy, and have', 'been repaired.')
  await out.value(result, () =>
    changes
    + line(counts.exists, 'file was', 'files were', 'already in the cluster.')
    + line(counts.expired, 'expired file was', 'expired files were', 'skipped. See --include-expired.'))
  err(line(unshared.size, 'shared file is', 'shared files are', `private now. To share again, use "${program} share".`))
  if (failed > 0) {
    throw new Error(`${plural(failed, 'file was', 'files were')} not restored, for the reasons above`)
  }
  if (hasDamagedList) throw damagedList()
  if (counts.too_few_copies > 0) {
    throw new DamageError(
      `${
        plural(counts.too_few_copies, 'restored file has', 'restored files have')
      } too few copies, because too few machines are online and have space. Add machines with "${program} invite". Repair then adds the copies, which can take 20 minutes to start`
    )
  }
}

export const restore = command({
  usage: '<folder> [NAME|CID]…',
  description:
    `Brings back the files of a backup, with their names, numbers of copies and metadata, into a new or a running cluster.
A name selects every file, whole folder or version that has it, and NAME@TAG one of them. An interrupted run continues when you repeat it.

Files that the cluster has keep their options, and get their content back if no copy is left. Restored files are not
shared. With too few machines, files are restored with fewer copies, and the exit code is 4.

To undo a recent removal without a backup, use "pin restore".`,
  examples: [
    ['restore /mnt/usb/cluster', 'restore the latest snapshot'],
    ['restore --snapshots /mnt/usb/cluster', 'list the snapshots'],
    ['restore --snapshot 3 /mnt/usb/cluster photos', 'restore one folder from an earlier snapshot']
  ],
  flags: restoreFlags,
  isOffline: ({ list, snapshots }) => list || snapshots,
  run: async (context) => {
    const { args: [folder = ''], flags } = context
    if (folder === '') throw new UsageError('give the folder of the backup, as in: restore /mnt/usb/cluster')
    if (flags.snapshots) return await listSnapshots(context, folder)
    const snapshot = await chooseSnapshot(folder, flags.snapshot)
    const selects = await selectorOf(context, snapshot)
    await (flags.list
      ? listFiles(context, folder, snapshot, selects)
      : restoreFiles(context, folder, snapshot, selects))
  }
})
