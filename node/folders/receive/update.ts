/** `get --update`, which brings an existing file or folder to the state of the stored content. */
import { renameSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { toArray } from '../../../src/base/async/to-array.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import type { Decryption } from '../../../src/content/encryption/cipher.ts'
import { peek } from '../../client/content-source.ts'
import type { ClientContext } from '../../client/context.ts'
import type { Target } from '../../client/named-pins.ts'
import { note } from '../../client/notes.ts'
import { targetSource } from '../../client/target-source.ts'
import { syncFolder } from '../../system/fsync-directory.ts'
import { quoted } from '../../system/shell.ts'
import { UsageError } from '../../system/usage-error.ts'
import { matcherOf } from '../disk/exclusions.ts'
import { interruptedDownloads } from '../disk/partial.ts'
import { cacheFolder, FileCache, stampOf } from '../record/file-cache.ts'
import { recordsInside } from '../record/places.ts'
import { RecordStore } from '../record/store.ts'
import { Trash } from '../record/trash.ts'
import { namesIn, requireOutsideRecords } from './create.ts'
import { decide, type DecisionRules } from './decide.ts'
import { DownloadBase, isCopyOf, realDestination } from './download-base.ts'
import { download } from './download.ts'
import { EntryReader } from './entry-reader.ts'
import type { Deviation } from './entry.ts'
import { localEntryAt } from './local-entry.ts'
import { StoredCopies } from './stored-copies.ts'
import { Updater, type UpdaterOptions } from './updater.ts'

export interface UpdateRequest {
  readonly target: Target
  /** The value of `-o`, or an empty string. */
  readonly output: string
  /** True if `output` is never the folder around the copy. @default false */
  readonly isExact?: boolean
  /** The name that a download of the target gets inside a folder. */
  readonly name: string
  /** Identifies the content across its versions. */
  readonly origin: string
  readonly overwrite: boolean
  readonly dryRun: boolean
  readonly emptyTrash: boolean
  readonly timeout: number | undefined
  readonly decryption: Decryption | undefined
  /** Without `decryption`, receives the content of each file that is downloaded, and passes it on. */
  readonly inspect?: Decryption['decrypt'] | undefined
}

const isFolderAt = (path: string): boolean => localEntryAt(path)?.stats.isDirectory() === true
const leadsToFolder = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true

/**
 * Returns the path to update. `get -o FOLDER` has created either FOLDER itself or, if that existed, an entry in it, so
 * the entries of FOLDER decide which of the two is meant. Throws UsageError if both are possible.
 */
async function destinationOf (context: ClientContext, request: UpdateRequest, isFolder: boolean): Promise<string> {
  const { target, output, name, origin, timeout } = request
  if (output === '') return name
  if (request.isExact === true || !isFolderAt(output)) return output
  const inner = join(output, name)
  if (!isFolder) return inner
  const hasInner = isFolderAt(inner) || interruptedDownloads(inner, origin).length > 0
  if (!hasInner || /[/\\]\.$/.test(output)) return output
  const root = await targetSource(context, target).node(target.path, { signal: context.signal, timeout })
  const present = new Set(await namesIn(output))
  const stored = root.kind === 'directory' ? await toArray(root.entries) : []
  const common = stored.map((entry) => entry.name).filter((each) => present.has(each))
  if (common.length === 0) return inner
  if (common.length > 1 && common.includes(name)) return output
  if (await isCopyOf(context, target, output) && !await isCopyOf(context, target, inner)) return output
  throw new UsageError(
    `both ${output} and ${inner} may be the folder to update. Choose one with -o ${
      quoted(`${output.replace(/\/+$/, '')}/.`)
    } or -o ${quoted(`${inner}/.`)}`
  )
}

/** Moves the folder of an interrupted `get` to `path`, if that is free. Returns the path to update. */
async function resume ({ err }: ClientContext, { origin, dryRun }: UpdateRequest, path: string): Promise<string> {
  const partials = [...interruptedDownloads(path, origin)]
  const partial = localEntryAt(path) === undefined ? partials.pop() : undefined
  for (const each of partials) err(`${printable(each)} is left from an interrupted download, and is not used.\n`)
  if (partial === undefined) return path
  err(`Continuing the download in ${printable(partial)}\n`)
  if (dryRun) return partial
  renameSync(partial, path)
  await syncFolder(dirname(path))
  return path
}

/** Returns the trash of the folder that merges with the name, and is or contains `path`. */
async function trashOf (context: ClientContext, name: string | undefined, given: string): Promise<Trash | undefined> {
  const start = realDestination(given)
  for (let path = start; name !== undefined && path !== dirname(path); path = dirname(path)) {
    if (path !== start && recordsInside(path).length === 0) continue
    const { record, origin } = await RecordStore.open(context, { name, path })
    // A record in a folder above may be anyone's.
    if (record.merges === true && isFolderAt(path) && (path === start || origin !== 'foreign')) return new Trash(path)
  }
  return undefined
}

/** Returns the path that an update changes, after moving an interrupted download there. */
export async function updatedPath (context: ClientContext, request: UpdateRequest): Promise<string> {
  const { target, timeout, dryRun } = request
  const { kind } = await peek(targetSource(context, target), target.path, { signal: context.signal, timeout })
  const isFolder = kind === 'directory'
  let path = await destinationOf(context, request, isFolder)
  // A folder that does not exist yet cannot be created as `FOLDER/.`.
  if (basename(path) === '.' && localEntryAt(path) === undefined) path = dirname(path)
  if (!leadsToFolder(dirname(path))) {
    throw new UsageError(`the folder ${dirname(path)} does not exist. Create it first`)
  }
  if (localEntryAt(path)?.stats.isSymbolicLink() === true && (isFolder || leadsToFolder(path))) {
    throw new UsageError(`${path} is a symbolic link. To update the folder that it points to, give that folder to -o`)
  }
  requireOutsideRecords(path)
  note(context, `${dryRun ? 'Comparing' : 'Updating'} ${path}`)
  return isFolder ? await resume(context, request, path) : path
}

export interface UpdateResult {
  readonly deviations: readonly Deviation[]
  /** The local entries that someone else has removed from the name. */
  readonly removed: readonly string[]
  /** The other local entries that the name lacks, unless the folder excludes them. */
  readonly own: readonly string[]
  /** Set if the folder merges. */
  readonly trash: Trash | undefined
}

/** Brings the local copy of a target at `path` to its stored state. */
export async function updateInPlace (
  context: ClientContext,
  path: string,
  { target, timeout, decryption, dryRun: isDryRun, overwrite, emptyTrash, inspect }: UpdateRequest,
  events: Pick<UpdaterOptions, 'onOutcome' | 'onBytes'>
): Promise<UpdateResult> {
  const [{ signal }, decrypt, byPath] = [context, decryption?.decrypt, target.reader !== undefined]
  const reader = new EntryReader(context, target)
  const copies = new StoredCopies(context, target, reader, decrypt)
  const trash = await trashOf(context, target.pin?.name, path)
  // A folder that has stopped merging can still have a trash.
  if (!isDryRun) await (trash ?? new Trash(path)).purge(emptyTrash)
  if (emptyTrash && !isDryRun) note(context, 'The trash of this folder was emptied.')
  const base = await DownloadBase.open(context, target, path, { decryption, isDryRun })
  const cache = new FileCache(
    isDryRun ? undefined : await cacheFolder(context.environment),
    `update:${realDestination(path)}`,
    {
      isDecrypted: decryption !== undefined
    }
  )
  await cache.load()
  const rules: DecisionRules = {
    mayOverwrite: overwrite,
    isDryRun,
    base,
    wasEqual: ({ path: file, stats }, { relative, cid }) =>
      cache.holds({ path: file, relative, kind: 'file' }, stampOf(stats), cid)
  }
  const updater = new Updater(path, {
    ...events,
    isDryRun,
    base,
    trash,
    decide: async (local, entry) => await decide(copies, local, entry, rules),
    onUnchanged: (_, { relative, cid }) => cache.setText(relative, cid)
  })
  try {
    const options = {
      signal,
      timeout,
      decrypt: decrypt ?? inspect,
      isEncrypted: decrypt !== undefined,
      byPath,
      updater,
      base
    }
    const deviations = [
      ...await download(reader, target.path, path, options),
      ...updater.deviations
    ]
    const renamed = new Set(deviations.flatMap((each) => each.kind === 'renamed' ? [join(each.path)] : []))
    const [removed, own] = [[] as string[], [] as string[]]
    const isExcluded = matcherOf(base?.exclusions ?? [])
    for (const { path: extra, relative } of updater.extras.filter((each) => !renamed.has(each.path))) {
      if (base?.staysRemoved(extra) === true) removed.push(relative)
      else if (!isExcluded(isFolderAt(extra) ? `${relative}/` : relative)) own.push(relative)
    }
    return { deviations, removed, own, trash }
  } finally {
    await base?.save()
    await cache.save()
  }
}
