/** Opens a local file or folder for a publish: reads its record, applies the options, and lists its entries. */
import type { PublishCallOptions } from '../../../src/api/client/publish-options.ts'
import { errorText } from '../../../src/base/component.ts'
import { chunkerFor } from '../../../src/content/versions/history.ts'
import { nodeAt } from '../../../src/content/versions/merge/nodes.ts'
import type { FolderRecord, RecordOrigin } from '../../../src/features/folders/record.ts'
import type { Decision, DetailedPlan, PlanOptions } from '../../../src/features/folders/types.ts'
import type { ClientContext } from '../../client/context.ts'
import { isUnattended, jobOptions } from '../../client/job-run.ts'
import { localAuthor } from '../../client/merge-heads.ts'
import { saveNameCipher, useIdentities } from '../../client/name-keys.ts'
import { note } from '../../client/notes.ts'
import { rootOf } from '../../client/versions.ts'
import { UsageError } from '../../system/usage-error.ts'
import { Exclusions } from '../disk/exclusions.ts'
import { realPathOf } from '../disk/files.ts'
import type { AttributeFlags, LocalWalk } from '../disk/local-walk.ts'
import { lacksModes } from '../disk/modes.ts'
import { currentExclusions } from '../record/exclusions.ts'
import { cacheFolder, FileCache, resumeSecretIn } from '../record/file-cache.ts'
import { makeStateFolder, shortHash } from '../record/places.ts'
import { EncryptedPaths, PlaintextScope } from '../record/plaintext.ts'
import { forbiddingFolder, plaintextRefusal } from '../record/source-scope.ts'
import { RecordStore } from '../record/store.ts'
import { resolveAttributes, type ResolvedAttributes } from './attributes.ts'
import { encryptedElsewhere, type FolderEncryption, resolveEncryption } from './folder-encryption.ts'
import { withNameCipher } from './folder-names.ts'
import { warnOfStoredKeys } from './key-reports.ts'
import { listSource } from './list-source.ts'
import { type DiskTree, diskTree } from './local-tree.ts'
import { checkNewRecipients } from './new-recipients.ts'
import { type Before, type FolderOptions, needsRead, recordOf, requireRecord, saveRecord } from './settings.ts'
import { isSite, requireShareable } from './site-checks.ts'
import type { OpenSource } from './source.ts'
import { requireKeysOutside, type SyncKeys, syncKeysOf } from './sync-keys.ts'

export interface OpenFolder extends OpenSource, Before {
  readonly local: DiskTree
  readonly walk: LocalWalk
  readonly cache: FileCache
  readonly store: RecordStore
  /** The record with the options of this publish. Its recipients are still those that it has remembered. */
  readonly record: FolderRecord
  readonly origin: RecordOrigin
  readonly encryption: FolderEncryption | undefined
  readonly attributes: ResolvedAttributes
  /** The encrypted subfolders that are left out. */
  readonly leftOut: readonly string[]
  /** Set if an encrypted folder syncs. */
  readonly keys: SyncKeys | undefined
  /** A hash of the options that decide which paths are left out. */
  readonly scope: string
  readonly planOptions: PlanOptions
  /** The options of the request. */
  readonly options: PublishCallOptions
}

/** Resolves if the user accepts all of these decisions, and otherwise rejects. */
export type Decide = (decisions: readonly Decision[], subject: Subject, plan?: DetailedPlan) => Promise<void>

/** The name and the recipients of a publish. */
export type Subject = Pick<FolderRecord, 'name' | 'recipients'>
export const subjectOf = ({ name, encryption }: OpenFolder): Subject => ({ name, recipients: encryption?.recipients })

/** Reads the exclusions. A job repeats its arguments in each run, so they do not bring back one that the user has removed. */
async function exclusionsOf (context: ClientContext, record: FolderRecord, source: string, options: FolderOptions) {
  const isRepeat = isUnattended(context.job)
  const given = await Exclusions.read(isRepeat ? { exclude: [], ignoreFile: [] } : options)
  const { notes, ...current } = await currentExclusions(record, source, {
    ...options,
    given,
    ...isRepeat && { ofJob: options }
  })
  note(context, ...notes)
  return { ...current, given }
}

/** Returns what a plaintext upload leaves out. Throws if the source is inside an encrypted folder. */
async function plaintextScope (
  context: ClientContext,
  store: RecordStore,
  path: string,
  { allowPlaintext, share }: FolderOptions
) {
  const scope = new PlaintextScope(new EncryptedPaths(context.environment), path, store.record, allowPlaintext)
  const around = await forbiddingFolder(scope, store, allowPlaintext)
  if (around === undefined) return scope
  throw around === path ? encryptedElsewhere(store.record.name, share) : plaintextRefusal(path, around)
}

/** Returns everything besides a file's content that decides its CID. */
function cacheSource (path: string, { flags, hasDefaultTimes }: ResolvedAttributes, isEncrypted: boolean) {
  // The cache may give an unchanged file its stored CID, with attributes that `--preserve-…=false` must remove.
  const cached = (flag: boolean | undefined) => flag === false ? 'removed' : flag === true
  // On a system without modes, the CIDs that earlier releases have cached include invented ones.
  const preserveMode = flags.preserveMode === true && lacksModes(path) ? 'kept' : cached(flags.preserveMode)
  const preserveMtime = hasDefaultTimes ? 'default' : cached(flags.preserveMtime)
  return { path, preserveMode, preserveMtime, isEncrypted: isEncrypted || undefined }
}

/** With the default, Windows stores no mode, not even that of a read-only file, and does not warn about an option. */
const walkFlags = ({ flags, hasDefaultTimes }: ResolvedAttributes): AttributeFlags =>
  process.platform === 'win32' && hasDefaultTimes && flags.preserveMode === true
    ? { ...flags, preserveMode: undefined }
    : flags

interface SyncSetting {
  readonly scope: string
  readonly keys: SyncKeys | undefined
  readonly isEmpty: boolean
  readonly isJob: boolean
}

/** Returns the fields of a record that a sync sets before it plans. */
const syncFields = (
  { base, merges, identities, synced }: FolderRecord,
  { scope, keys, isEmpty, isJob }: SyncSetting
) => ({
  // An empty folder is filled, whatever the same path has had before.
  base: merges !== true && isEmpty ? new Map() : base,
  identities: isJob ? identities : keys?.identities,
  synced: synced?.received?.scope === scope ? synced : synced && { ...synced, received: undefined }
} satisfies Partial<FolderRecord>)

/** Writes nothing but the folders for the cache and the records. `decide` is asked about doubtful ignore files. */
export async function openFolder (
  context: ClientContext,
  given: string,
  before: Before,
  options: FolderOptions,
  decide: Decide
): Promise<OpenFolder> {
  const [{ name, state, isReadable }, { environment, job }, { dryRun, share, sync }] = [before, context, options]
  // Create these folders before the walk, because they may be inside the source.
  const caches = isReadable ? await cacheFolder(environment) : undefined
  const problem = await makeStateFolder(environment).then(() => undefined, errorText)
  const path = realPathOf(given)
  const store = await RecordStore.open(context, { name, path, state: isReadable ? state : undefined })
  const { record: stored, origin } = await recordOf(store, path, new FileCache(caches, name))
  const attributes = await resolveAttributes(context, options, state, {
    isReadable,
    received: sync && stored.synced?.received,
    hasDefault: context.isCommand === true && !share && !isSite(name)
  })
  const merges = options.merge ?? stored.merges
  if (store.damage !== undefined) {
    const effect = merges === true ? '. The folder now publishes with --merge, so that it removes nothing' : ''
    note(context, `warning: the record of this folder in ${store.damage}${effect}`)
  }
  requireRecord(context, store, { path, merges: merges === true, problem, verb: sync ? 'sync' : 'publish' })
  if (merges === true && !isReadable) throw new UsageError(`--merge ${needsRead}`)

  const keys = sync && await syncKeysOf({ ...options, ...sync }, stored, state)
  useIdentities(context, keys?.decryption)
  const recipients = await resolveEncryption({ ...options, ...keys }, stored, {
    state,
    isDamaged: stored.isIncomplete === true
  })
  const encryption = recipients && await Promise.try(async () => {
    checkNewRecipients(recipients, before, { record: stored, origin }, options.changeRecipients)
    const input = { ...options, ...before, record: stored, origin, merges: merges === true, isSync: sync !== undefined }
    return await withNameCipher(context, recipients, input)
  }).catch(async (error: unknown) => {
    // Otherwise, a retry without --encrypt-to would create the name as plaintext.
    if (state === undefined && !dryRun) {
      await saveRecord(context, store, { ...stored, recipients: stored.recipients ?? [] })
    }
    throw error
  })
  if (job !== undefined && encryption?.nameCipher !== undefined) {
    await saveNameCipher(context, encryption.nameCipher)
    job.hideWith(encryption.nameCipher)
  }
  const scope = encryption === undefined ? await plaintextScope(context, store, path, options) : undefined
  const { exclusions, unexcluded, problems, given: ownExclusions } = await exclusionsOf(context, stored, given, options)
  const confirmed = new Set(options.confirm)
  // The walk would already use the new patterns, so this decision cannot wait for the plan.
  if (!dryRun && !confirmed.has('ignore-file')) {
    await decide(problems.map((each) => ({ kind: 'ignore-file', problem: each })), stored)
  }

  const { walk, source, applied, excluded } = await listSource(context, given, options, {
    flags: walkFlags(attributes),
    exclusions,
    ownExclusions,
    record: stored,
    caches,
    recipients: encryption?.recipients,
    isEncrypted: scope?.leavesOut
  })
  const { content } = source
  if (merges === true && content.kind === 'file') {
    throw new UsageError('--merge needs a folder. To add one file to a name, use "name put"')
  }
  if (keys !== undefined) requireKeysOutside(keys, source)
  if (share) await requireShareable(name, content)
  content.encryption = encryption
  const [modes, current] = [content.useAttributes(attributes), isReadable ? state?.current : undefined]
  const root = current && rootOf(context, current)
  modes.sources = { replacedBy: async (each) => await nodeAt(root, each) }
  // The scan has no state of folders, so a sync would otherwise overlook a new mode.
  for (const [relative, isFolder] of sync === undefined ? [] : source.listing) {
    const mode = isFolder ? modes.modeOf(relative) : undefined
    if (mode !== undefined) {
      sync?.scan.add({ path: content.pathOf(relative), relative, kind: 'directory' }, undefined, `${mode}`)
    }
  }

  const [isChange, isFull] = [encryption?.isChange === true, options.full || encryption?.isChange === true]
  const isMerge = merges === true && !isChange
  const cache = new FileCache(caches, name, {
    ...cacheSource(path, attributes, encryption !== undefined),
    // A sync does not check the attributes of the ciphertexts that it caches.
    ...keys && { isSync: true }
  })
  // A full upload reads every file, so the cache may serve its plan. A sync loads it only if something has changed.
  if (sync === undefined && (!options.full || !(isMerge || dryRun))) await cache.load()
  // The cache of 0.6.0 is the only record of what a folder had.
  if (dryRun && (!store.hasBase || encryption !== undefined)) cache.freeze()
  await warnOfStoredKeys(context, source.keyFiles, current, isMerge)
  const leftOut = [...scope?.leftOut ?? []]
  const scopeHash = shortHash(
    JSON.stringify([applied, share && options.hidden, leftOut, source.keyFiles, walk.keys.allowed])
  )
  const record: FolderRecord = {
    ...stored,
    merges,
    exclusions,
    unexcluded,
    allowedKeys: walk.keys.allowed,
    plaintext: scope?.allowed ?? stored.plaintext,
    ...sync
      && syncFields(stored, { scope: scopeHash, keys, isEmpty: source.totals.files === 0, isJob: isUnattended(job) })
  }
  const isNewAndPrivate = context.isCommand === true && isReadable && state === undefined && !share && !isSite(name)
  const request = {
    ...isNewAndPrivate && encryption === undefined && { chunker: 'buzhash' as const },
    ...options.version,
    full: options.full,
    resumeSecret: encryption && await resumeSecretIn(caches),
    ...jobOptions(job, sync !== undefined),
    ...attributes.options,
    ...share && walk.keys.allowed !== undefined && { allowKeys: true },
    // A sync counts files instead, because removing one large file is an ordinary change.
    refuseShrink: !confirmed.has('shrink') && sync === undefined,
    recipientsHash: encryption?.recipientsHash,
    // A token that cannot read the name leaves it to the server whether the recipients change.
    changeRecipients: state === undefined ? options.changeRecipients : isChange && encryption?.replacesNameKey !== true,
    nameKey: encryption?.nameCipher?.key,
    replacesNameKey: encryption && options.hideNames === false ? true : encryption?.replacesNameKey
  }
  return {
    ...before,
    ...source,
    walk,
    cache,
    store,
    record,
    origin,
    encryption,
    attributes,
    leftOut,
    keys,
    scope: scopeHash,
    options: request,
    local: diskTree(context, {
      ...source,
      cache,
      record,
      attributes: { ...request, chunker: chunkerFor(state, request) },
      nameCipher: encryption?.nameCipher,
      reusable: isFull && !isMerge ? undefined : current,
      excluded,
      isSync: sync !== undefined,
      decrypt: keys?.decryption.decrypt,
      modes,
      blockGet: root?.blockGet
    }),
    planOptions: {
      share,
      isUnattended: isUnattended(job),
      isFull,
      changesRecipients: isChange,
      setsAttributes: (attributes.flags.preserveMode ?? attributes.flags.preserveMtime) !== undefined,
      comparesTimes: attributes.flags.preserveMtime !== undefined && !attributes.hasDefaultTimes,
      recordedRecipients: options.encryptTo.length === 0 ? encryption?.recipientsHash : undefined,
      ignoreProblems: dryRun ? problems : [],
      confirmed,
      sync,
      label: { author: localAuthor(share), time: Date.now() }
    }
  }
}
