/** `syncFolder`, which `pinswarm sync` calls. */
import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { CodedError } from '../../../src/base/error-codes.ts'
import { shortList } from '../../../src/base/format-list.ts'
import { parseName } from '../../../src/content/versions/syntax.ts'
import type { ClientContext } from '../../client/context.ts'
import { isUnattended } from '../../client/job-run.ts'
import { hasFileList } from '../../client/remote-cluster.ts'
import { findName } from '../../client/send-version.ts'
import { quoted } from '../../system/shell.ts'
import { UsageError } from '../../system/usage-error.ts'
import { fileError, realPathOf, statOf } from '../disk/files.ts'
import { requireOutsideRecords } from '../receive/create.ts'
import { RecordStore } from '../record/store.ts'
import { sharedNames, withFolderLock } from '../record/synced-names.ts'
import { Trash } from '../record/trash.ts'
import { openFolder, subjectOf } from '../send/open-folder.ts'
import { Scan } from '../send/scan.ts'
import { type Before, needsRead, readBefore } from '../send/settings.ts'
import { runSync, type Synced } from '../sync/sync-folder.ts'
import { contextOf, deciderOf, folderOptionsOf, listOf } from './calls.ts'
import { describePlan, emptyPlan } from './plans.ts'
import type { FolderCluster, FolderResult, SendFolderOptions } from './types.ts'

export interface SyncFolderOptions extends SendFolderOptions {
  /** @default the name with which the folder has synced before */
  readonly name?: string | undefined
  /** The paths of the age key files of an encrypted name. The folder remembers these paths. */
  readonly identity?: readonly string[] | undefined
  /** Deletes everything in the trash first. @default false */
  readonly emptyTrash?: boolean | undefined
  /** Receives the details of the result. Without it, the call rejects if its version has too few copies. @internal */
  readonly onSynced?: ((synced: Synced) => void) | undefined
}

export interface SyncFolderResult extends FolderResult {
  /** The folder that keeps removed and replaced files for 30 days, and its content. */
  readonly trash: { readonly path: string, readonly files: number, readonly bytes: number }
}

/** Returns the name that a folder syncs with. Throws if it has none or several, or if its record may be planted. */
export async function rememberedName (context: ClientContext, folder: string): Promise<string> {
  const { merged, synced } = await sharedNames(folder)
  const [known, existing] = [synced.length > 0 ? synced : merged, [] as string[]]
  // The user may have removed a mistyped name.
  for (const each of known.length > 1 ? known : []) if (await findName(context, each)) existing.push(each)
  const [name, ...others] = existing.length > 0 ? existing : known
  if (name !== undefined && others.length === 0) {
    if ((await RecordStore.open(context, { name, path: realPathOf(folder) })).origin !== 'foreign') return name
    throw new UsageError(
      `the record in ${folder} was not written in this folder on this computer. If the folder is meant to sync with the name ${
        JSON.stringify(name)
      }, give that with --name`
    )
  }
  const problem = name === undefined
    ? existsSync(folder) ? 'has not been synced yet, or its disk is not mounted' : 'does not exist'
    : `syncs with the names ${shortList([name, ...others])}`
  throw new UsageError(
    `${folder} ${problem}. To choose a name, run: ${context.program} sync ${quoted(folder)} --name NAME`
  )
}

/** Reads the name. A machine that has just joined may not have received it yet. */
async function readName (context: ClientContext, name: string, share: boolean): Promise<Before> {
  const before = await readBefore(context, name, share)
  if (before.state !== undefined || !before.isReadable) return before
  // An upload token may not ask for that.
  await hasFileList(context.client, context.signal).catch(() => context.signal.throwIfAborted())
  return await readBefore(context, name, share)
}

/** Creates a missing folder, if there is a name to fill it from. */
async function createFolder (
  context: ClientContext,
  folder: string,
  name: string,
  { dryRun, share = false }: SyncFolderOptions
): Promise<void> {
  if (isUnattended(context.job)) {
    throw new UsageError(
      `${folder} does not exist, or this server cannot access it, so nothing was synced. Mount its disk, or check its permissions. If it has moved, sync the new path with --every`
    )
  }
  if ((await requireSyncable(context, name, share)).state === undefined) {
    throw new UsageError(
      `neither the folder ${folder} nor the name ${JSON.stringify(name)} exists. Check both, or create the folder`
    )
  }
  if (dryRun === true) {
    throw new UsageError(
      `${folder} does not exist, so it would get all files of the name. To list them, create it first`
    )
  }
  requireOutsideRecords(folder)
  await mkdir(folder).catch((cause: unknown) => {
    throw fileError('mkdir', folder, cause)
  })
}

async function requireSyncable (context: ClientContext, name: string, share: boolean): Promise<Before> {
  const before = await readName(context, name, share)
  if (!before.isReadable) throw new UsageError(`sync ${needsRead}`)
  if (before.state?.current.shared !== true || share) return before
  throw new CodedError(
    `${
      JSON.stringify(name)
    } is public, so everything that this folder sends would be public too. To accept that, add --share`,
    { errorCode: 'name_shared' }
  )
}

/**
 * Sends the changes of a local folder to a name, and receives those of everyone else, as `pinswarm sync` does.
 *
 * @example
 * ```ts
 * import { ClusterClient } from 'pinswarm/client'
 * import { syncFolder } from 'pinswarm/node'
 *
 * const { incoming, problems } = await syncFolder(new ClusterClient(), './team', { name: 'team' })
 * for (const { change, path } of incoming) console.log(change, path)
 * for (const { path, reason } of problems) console.warn(`${path} has to wait: ${reason}`)
 * ```
 */
export async function syncFolder (
  cluster: FolderCluster,
  folder: string,
  options: SyncFolderOptions = {}
): Promise<SyncFolderResult> {
  const [context, decide] = [contextOf(cluster, options), deciderOf(options)]
  const { identity = [], dryRun = false, emptyTrash = false, share = false, onSynced } = options
  if (folder === '') throw new UsageError('the path is empty. To sync the current folder, use "."')
  const name = options.name === undefined ? await rememberedName(context, folder) : parseName(options.name)
  if (!existsSync(folder)) await createFolder(context, folder, name, options)
  const root = realPathOf(folder)
  if (!statOf(root).isDirectory()) {
    throw new UsageError(`${folder} is not a folder. To store a single file, use publish`)
  }
  return await withFolderLock(context, root, async () => {
    const [trash, otherNames] = [new Trash(root), (await sharedNames(root)).synced.filter((each) => each !== name)]
    if (!dryRun) await trash.purge(emptyTrash)
    let isOpened = false
    const synced = await runSync(context, {
      root,
      decide,
      dryRun,
      open: async (waiting) => {
        const [before, scan] = [await requireSyncable(context, name, share), new Scan(root, waiting)]
        const sync = { identity: listOf(identity), otherNames, scan }
        // A restart has reported the same warnings before.
        const reporting = isOpened ? { ...context, err: () => {} } : context
        const opened = await openFolder(reporting, folder, before, {
          ...folderOptionsOf(options, before.state),
          merge: true,
          sync
        }, decide)
        if (!isOpened) await options.onOpened?.(opened)
        isOpened = true
        return { ...opened, scan }
      }
    })
    const { plan, version, changed, waiting, uploadError } = synced
    if (uploadError !== undefined && onSynced === undefined) throw uploadError
    onSynced?.(synced)
    return {
      ...plan === undefined ? emptyPlan(subjectOf(synced.folder)) : describePlan(subjectOf(synced.folder), plan),
      version,
      changed,
      problems: waiting,
      trash: { path: trash.path, ...await trash.totals() }
    }
  })
}
