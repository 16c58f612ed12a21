/** Combines the options of a publish with what the folder remembers. */
import { errorText } from '../../../src/base/component.ts'
import { parentsOf } from '../../../src/content/ipfs/dag/path-below.ts'
import type { NameState, PublishOptions } from '../../../src/content/versions/names.ts'
import type { BaseEntry, FolderRecord, RecordOrigin } from '../../../src/features/folders/record.ts'
import type { Confirmable } from '../../../src/features/folders/types.ts'
import { requireUpdate } from '../../../src/features/publishing/publish-rules.ts'
import type { ClientContext } from '../../client/context.ts'
import { isUnattended } from '../../client/job-run.ts'
import { note } from '../../client/notes.ts'
import { findName } from '../../client/send-version.ts'
import { stateFolder } from '../../client/state-folder.ts'
import { isForbidden, isUploadOnly } from '../../client/upload-token.ts'
import { quoted } from '../../system/shell.ts'
import { UsageError } from '../../system/usage-error.ts'
import { type ExclusionFlags, Exclusions } from '../disk/exclusions.ts'
import { realPathOf } from '../disk/files.ts'
import type { WalkFlags } from '../disk/local-walk.ts'
import { currentExclusions } from '../record/exclusions.ts'
import type { FileCache } from '../record/file-cache.ts'
import { RecordStore, type SaveOptions } from '../record/store.ts'
import type { EncryptionOptions } from './folder-encryption.ts'
import type { Scan } from './scan.ts'
import type { SourceOptions } from './source.ts'

export interface SyncOptions {
  /** The paths of the key files. */
  readonly identity: readonly string[]
  /** The other names with which the folder syncs. */
  readonly otherNames: readonly string[]
  readonly scan: Scan
}

export interface FolderOptions extends WalkFlags, EncryptionOptions, Omit<SourceOptions, 'allowShrink'> {
  /** Set if the folder also receives the changes of others. */
  readonly sync?: SyncOptions
  readonly full: boolean
  readonly allowPlaintext: boolean | undefined
  /** The patterns and ignore files to forget. */
  readonly unexclude: readonly string[]
  /** The exclusions among the arguments of the folder's job. */
  readonly ofJob: ExclusionFlags | undefined
  readonly confirm: readonly Confirmable[]
  /** The settings of the name. */
  readonly version: PublishOptions
}

/** The name before a publish. */
export interface Before {
  readonly name: string
  readonly state: NameState | undefined
  /** False for a token that may publish, but cannot read the content of versions. */
  readonly isReadable: boolean
}

export const needsRead = 'needs a token with the scope read, or an upload token of pinswarm 0.7.0 or later'

export async function readBefore (context: ClientContext, name: string, share: boolean | undefined): Promise<Before> {
  const before = await findName(context, name).then(
    async (state) => ({ name, state, isReadable: !await isUploadOnly(context, name) }),
    (error: unknown) => {
      if (!isForbidden(error)) throw error
      return { name, state: undefined, isReadable: false }
    }
  )
  // The server checks this again, but only after the files have been read.
  if (isUnattended(context.job)) requireUpdate(name, before.state, { share })
  return before
}

/** Saves a record. A failure is only a warning if an outdated record makes the next publish keep more files, not fewer. */
export async function saveRecord (
  context: ClientContext,
  store: RecordStore,
  record: FolderRecord,
  options?: SaveOptions
): Promise<void> {
  const isNeeded = record.merges === true || context.job !== undefined
  if (!isNeeded && stateFolder(context.environment) === undefined) return
  try {
    await store.save(record, options)
  } catch (cause) {
    const problem = `the record of this folder was not saved (${errorText(cause)})`
    if (isNeeded) throw new UsageError(`${problem}. Free some space, or make it writable, and publish again`, { cause })
    note(context, `warning: ${problem}. Set XDG_STATE_HOME to a writable folder`)
  }
}

/**
 * Makes a folder remember `--encrypt-to` and its exclusions although the name could not be read. Otherwise, a retry
 * without those flags would expose files.
 */
export async function rememberWithoutName (
  context: ClientContext,
  name: string,
  source: string,
  options: ExclusionFlags & Pick<EncryptionOptions, 'encryptTo'>
): Promise<void> {
  const { encryptTo, exclude, ignoreFile } = options
  if (isUnattended(context.job)) return
  if (encryptTo.length + exclude.length + ignoreFile.length === 0) return
  const given = encryptTo.length === 0
    ? undefined
    : await (await import('../disk/encryption.ts')).encryptionTo(encryptTo)
  const path = realPathOf(source)
  const store = await RecordStore.open(context, { name, path })
  const { record } = store
  const { exclusions, problems } = await currentExclusions(record, source, {
    given: await Exclusions.read(options),
    unexclude: []
  })
  const recipients = record.recipients?.length ? record.recipients : given?.recipients ?? record.recipients
  await saveRecord(context, store, { ...record, recipients, ...problems.length === 0 && { exclusions } })
}

/** Returns the record of a folder. One that was last published with 0.6.0 gets its base from the cache of that release. */
export async function recordOf (
  { record, origin }: RecordStore,
  path: string,
  cache: FileCache
): Promise<{ readonly record: FolderRecord, readonly origin: RecordOrigin }> {
  const cached = origin === 'none' ? await cache.ofEarlierRelease(path) : undefined
  if (cached === undefined) return { record, origin }
  const base = new Map<string, BaseEntry>()
  for (const [file, cid] of cached.files) {
    for (const parent of parentsOf(file)) base.set(parent, { isFolder: true })
    base.set(file, { isFolder: false, cid })
  }
  return {
    record: { ...record, base, ...cached.isEncrypted && { recipients: record.recipients ?? [] } },
    origin: 'own'
  }
}

/**
 * Throws if the folder merges or has a job, and cannot rely on its record, without which it would not merge, rescue or
 * encrypt. `problem` is the reason why no record can be saved, if there is one.
 */
export function requireRecord (
  { job, program }: ClientContext,
  { hasBase, record: { name, isIncomplete } }: RecordStore,
  { path, merges, problem, verb }: {
    readonly path: string,
    readonly merges: boolean,
    readonly problem: string | undefined,
    readonly verb: 'publish' | 'sync'
  }
): void {
  if (problem !== undefined && job !== undefined) {
    throw new UsageError(
      `a job must save the base of ${path}, but ${problem}. Set XDG_STATE_HOME to a folder that the server can write to, and publish with --every again`
    )
  }
  if (problem !== undefined && merges) {
    throw new UsageError(
      `--merge must save the base of the folder, but ${problem}. Set XDG_STATE_HOME to a writable folder`
    )
  }
  if ((hasBase && isIncomplete !== true) || !isUnattended(job)) return
  throw new UsageError(
    `the base of ${path} is ${
      isIncomplete === true ? 'damaged' : 'missing'
    }, so nothing was ${verb}ed. Without it, a job cannot tell your changes from other people's. Check that the right disk is mounted, check the changes with "${program} ${verb} ${
      quoted(path)
    } --name ${quoted(name)} --dry-run", and ${verb} by hand`
  )
}
