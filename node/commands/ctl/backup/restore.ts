/** `pinswarm restore`. */
import { isAbsolute } from 'node:path'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { versionOf } from '../../../../src/content/versions/record.ts'
import { ArchiveCheck } from '../../../../src/features/backup/archive-check.ts'
import { pinToJson } from '../../../../src/model/pin/pin-json.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { listFolderOf, NoBackupError, withArchive } from '../../../features/backup/backup-folder.ts'
import { type FileList, filesOf, listsIn } from '../../../features/backup/file-lists.ts'
import { isPinswarm } from '../../cli/command.ts'
import { quoted } from '../../invocation.ts'
import { command, type CommandContext, toggle, UsageError, type Values } from '../command.ts'
import { filterFlags, filterOf, matcherOf } from '../flags/selection.ts'
import { formatDate } from '../format/table.ts'
import { parseCid } from '../ids.ts'
import { isName, publishedPrefix } from '../lookup/resolve.ts'
import { pathRestoreAdvice } from '../lookup/restore-advice.ts'
import { snapshotFlag } from './backup-flags.ts'
import { resolveArguments } from './restore-arguments.ts'
import { restoreFiles, type Selection } from './restore-files.ts'
import { chooseSnapshot, damagedList, labelOf, warnOfLarger } from './snapshots.ts'
import { describeList } from './version-count.ts'

const restoreFlags = {
  ...filterFlags,
  includeExpired: toggle('also restore files whose expiry has passed, without an expiry'),
  list: toggle('list the files instead of restoring them; needs no cluster'),
  snapshots: toggle('list the snapshots with their dates instead of restoring; needs no cluster'),
  snapshot: snapshotFlag
} as const
type Context = CommandContext<typeof restoreFlags>

const isOffline = ({ list, snapshots }: Values<typeof restoreFlags>): boolean => list || snapshots

/**
 * Lists the command-line arguments that would select this pin by name. If the pin is a version, the list includes its
 * published name, which selects all versions of that name.
 */
function argumentsOf (pin: Pin): readonly string[] {
  const [published, label] = [versionOf(pin)?.name, labelOf(pin)]
  return [
    pin.name,
    label,
    ...published === undefined ? [] : [published, publishedPrefix + published, publishedPrefix + label]
  ]
}

/**
 * Returns the selection that the arguments and the filter describe. Throws if an argument or the filter matches no
 * file.
 */
async function selectionOf (
  context: Context,
  snapshot: readonly FileList[],
  names: readonly string[]
): Promise<Selection> {
  const { args: [folder = ''], flags } = context
  const filter = filterOf(flags)
  if (names.length === 0 && filter === undefined) return { selects: () => true, isRequested: () => false }
  const matches = matcherOf(filter ?? {})
  const wanted = new Set(names.map((text) => isName(text) ? text.normalize() : parseCid(text)))
  // Ignore a pin's name if it looks like a CID, because such an argument always means the CID.
  const keysOf = (pin: Pin): string[] => [
    pin.cid.toString(),
    ...argumentsOf(pin).map((text) => text.normalize()).filter((text) => wanted.has(text) && isName(text))
  ]
  const selects = (pin: Pin): boolean =>
    matches(pin) && (wanted.size === 0 || keysOf(pin).some((key) => wanted.has(key)))
  const isRequested = (pin: Pin): boolean =>
    [pin.cid.toString(), labelOf(pin), publishedPrefix + labelOf(pin)].some((text) => wanted.has(text.normalize()))
  const missing = new Set(wanted)
  for await (const { pin } of filesOf(snapshot, () => {})) {
    if (!selects(pin)) continue
    for (const key of keysOf(pin)) missing.delete(key)
    if (missing.size === 0) return { selects, isRequested }
  }
  const unknown = [...missing].filter((text) => isName(text) && /[@/]/.test(text))
  const cids = unknown.length === 0
    ? undefined
    : await resolveArguments(context, folder, flags.snapshot, snapshot, unknown)
  if (cids !== undefined && cids.size > 0) {
    return await selectionOf(context, snapshot, names.map((text) => cids.get(text.normalize()) ?? text))
  }
  const [name] = missing
  throw new UsageError(
    `snapshot ${snapshot[0]?.number} has no file ${
      name === undefined ? 'that matches the filter' : JSON.stringify(name)
    }. ${
      name?.includes('/') === true
        ? 'A folder is restored only as a whole. To read a part of it, use "get --backup". '
        : ''
    }See its files with --list, and the earlier snapshots with --snapshots`
  )
}

async function listSnapshots (context: Context, folder: string): Promise<void> {
  for (const list of await listsIn(await listFolderOf(folder))) {
    const { number, time, scope, count } = list
    const files = `${await describeList(context, list)}${scope === 'all' ? '' : ' (a selection)'}`
    await context.out.value(
      { snapshot: number, time, scope, files: count },
      () => `snapshot ${number}  ${formatDate(Date.parse(time), 'seconds')}  ${files}\n`
    )
  }
}

async function listFiles (
  context: Context,
  folder: string,
  snapshot: readonly FileList[],
  { selects }: Selection
): Promise<void> {
  const damaged = new Set<FileList>()
  await withArchive(folder, 'read', context, async (archive) => {
    const check = new ArchiveCheck(archive, context)
    for await (const file of filesOf(snapshot, (list) => damaged.add(list))) {
      const { pin } = file
      if (!selects(pin)) continue
      const complete = await check.lossOf(file) === undefined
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

/** Throws unless `folder` is a backup. It may be the name of a file that was just removed, or a path inside a name. */
async function requireBackup (context: Context, folder: string): Promise<void> {
  const { program, sameMachine, flags } = context
  await listFolderOf(folder).catch(async (cause: unknown) => {
    if (!(cause instanceof NoBackupError)) throw cause
    const mayBeName = !isOffline(flags) && (!isAbsolute(folder) || folder.startsWith(publishedPrefix))
    const ofPath = mayBeName ? await pathRestoreAdvice(context, folder) : undefined
    if (ofPath !== undefined) throw new UsageError(`${cause.message}. ${ofPath}`, { cause })
    const advice = isPinswarm(program) && !isAbsolute(folder)
      ? `To bring back a removed file instead, run: ${sameMachine} pin restore ${quoted(folder)}`
      : `To list the removed files that need no backup, run: ${sameMachine} pin restore --list`
    throw new UsageError(`${cause.message}. ${advice}`, { cause })
  })
}

export const restore = command({
  usage: '<folder> [NAME|CID]…',
  description:
    `Brings back the files of a backup, with their names, numbers of copies and metadata, into a new or a running cluster.
A name selects every file, whole folder or version that has it, and NAME@TAG from --list one of them. NAME@2027-01-06 or NAME@3d selects the newest version up to then. An interrupted run continues when you repeat it.

Files that the cluster has keep their options, and get their content back if no copy is left. Restored files are not
shared. The command waits until the files are safe. If too few machines are online and have space, the exit code is 4.

A published name that the cluster has keeps its current version and its sharing. Versions that would change it are
skipped, unless you select one by its tag. One that would become current is then restored as a separate file.

To read a single file of a backup, also on a machine without a cluster, use "ls --backup" and "get --backup".
To undo a recent removal without a backup, use "pin restore". For a file or folder inside a published name, use "name restore".`,
  examples: [
    ['restore /mnt/usb/cluster', 'restore the latest snapshot'],
    ['restore --snapshots /mnt/usb/cluster', 'list the snapshots'],
    ['restore --snapshot 3 /mnt/usb/cluster photos', 'restore one folder from an earlier snapshot']
  ],
  flags: restoreFlags,
  isOffline,
  run: async (context) => {
    const { args: [folder = '', ...names], flags } = context
    if (folder === '') throw new UsageError('give the folder of the backup, as in: restore /mnt/usb/cluster')
    await requireBackup(context, folder)
    if (flags.snapshots) return await listSnapshots(context, folder)
    const snapshot = await chooseSnapshot(folder, flags.snapshot)
    if (flags.snapshot === 0) await warnOfLarger(context, folder, snapshot)
    const selection = await selectionOf(context, snapshot, names)
    await (flags.list
      ? listFiles(context, folder, snapshot, selection)
      : restoreFiles(context, folder, snapshot, { ...selection, includeExpired: flags.includeExpired }))
  }
})
