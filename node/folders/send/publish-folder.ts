/** Publishes a local file or folder: plans the change, has its decisions made, and applies it. */
import { errorText } from '../../../src/base/component.ts'
import { errorCodeOf } from '../../../src/base/error-codes.ts'
import { shortList } from '../../../src/base/format-list.ts'
import { commitChange } from '../../../src/content/versions/commit.ts'
import { headsOf } from '../../../src/content/versions/history.ts'
import { nodeAt, StoredNode } from '../../../src/content/versions/merge/nodes.ts'
import type { NameState, NameVersion } from '../../../src/content/versions/names.ts'
import { keysOf } from '../../../src/content/versions/recipients.ts'
import { planFolder } from '../../../src/features/folders/plan.ts'
import type { FolderRecord } from '../../../src/features/folders/record.ts'
import { UnreadableHeadsError } from '../../../src/features/folders/rescue.ts'
import { recordVersion } from '../../../src/features/folders/settle.ts'
import type { DetailedPlan } from '../../../src/features/folders/types.ts'
import { checkLimits, settingsFor, validateOptions } from '../../../src/features/publishing/publish-rules.ts'
import type { ClientContext } from '../../client/context.ts'
import { isUnattended } from '../../client/job-run.ts'
import { explainRefusal, withoutConflicts } from '../../client/merge-heads.ts'
import { acceptNameCipher, saveNameCipher } from '../../client/name-keys.ts'
import { note } from '../../client/notes.ts'
import { findName, type SendOptions } from '../../client/send-version.ts'
import { rootOf } from '../../client/versions.ts'
import { UsageError } from '../../system/usage-error.ts'
import { rereadDays } from '../record/file-cache.ts'
import type { RecordStore } from '../record/store.ts'
import { requireWithinAccount } from './account-check.ts'
import { requireHoldable } from './files-in-use.ts'
import type { FolderEncryption } from './folder-encryption.ts'
import { alertOfLeftOutKeys } from './key-reports.ts'
import { type Decide, type OpenFolder, subjectOf } from './open-folder.ts'
import { placeRescue, type Rescue, rescueRefusal, storeRescue } from './rescue.ts'
import { saveRecord } from './settings.ts'
import { reuseProblem, uploadAll, uploadEdit, type UploadResult } from './upload.ts'

/** A plan, and the state of the name to which it applies. */
export interface PlannedPublish extends DetailedPlan {
  readonly state: NameState | undefined
  /** The pins for the files of `rescues`, if there are any. */
  readonly rescue: Rescue | undefined
}

export interface PublishEvents {
  readonly decide: Decide
  /** Called once other people's files are safe. */
  readonly onRescued?: (rescue: Rescue) => void
  /** Called once the version exists, even if it has too few copies. Without `edit`, every file was uploaded. */
  readonly onStored?: (plan: PlannedPublish, version: NameVersion) => void
  /** Called once the request has succeeded. */
  readonly onSent?: (result: UploadResult) => void
}

/** Returns the plan for a state of the name. Writes nothing but the cache. */
export async function planPublish (
  context: ClientContext,
  folder: OpenFolder,
  state: NameState | undefined
): Promise<PlannedPublish> {
  const { name, local, record, origin, planOptions: options } = folder
  const open = (version: NameVersion, known?: ReadonlyMap<string, Uint8Array>) => rootOf(context, version, known)
  const plan = await planFolder({ local, record, origin, state, open, options, signal: context.signal })
    .catch((error: unknown) => {
      if (!(error instanceof UnreadableHeadsError)) return explainRefusal(context, name)(error)
      throw error.cause instanceof UsageError || errorCodeOf(error.cause) === 'names_hidden'
        ? error.cause
        : rescueRefusal(context, name, 'they cannot be read', error.cause)
    })
  requireHoldable(folder, state)
  const rescue = state === undefined || plan.rescues.size === 0
    ? undefined
    : await placeRescue(context, state, plan.rescues)
  return { ...plan, state, rescue }
}

/** Throws if a server would refuse the version because of its options or the state of the name. */
export async function requireAcceptable (
  { local, options }: OpenFolder,
  { state, merges, changes }: PlannedPublish
): Promise<void> {
  validateOptions(options)
  settingsFor(state, options)
  if (state !== undefined && changes?.length !== 0) {
    checkLimits(state, (merges ? state.current : (await local.hash()).root).size, options)
  }
}

/** Returns a record without the changes that make a publish send or remove more. Those need a publish that succeeds. */
function tightened ({ record: old }: RecordStore, record: FolderRecord): FolderRecord {
  const dropped = old.exclusions.filter(({ given }) => !record.exclusions.some((each) => each.given === given))
  return {
    ...record,
    merges: old.merges === true || record.merges,
    exclusions: [...dropped, ...record.exclusions],
    unexcluded: record.unexcluded.filter((text) => old.unexcluded.includes(text)),
    allowedKeys: old.allowedKeys && record.allowedKeys?.filter((path) => old.allowedKeys?.includes(path)),
    plaintext: record.plaintext.filter((path) => old.plaintext.includes(path))
  }
}

/** Makes this computer write to the name with the key of a publish. Returns the field for the folder's record. */
async function acceptNameKey (context: ClientContext, name: string, { nameCipher }: FolderEncryption) {
  await acceptNameCipher(context, name, nameCipher)
  return { nameKey: nameCipher && { ...nameCipher.key, secret: nameCipher.secret } }
}

/**
 * Saves the options before anything is sent, so that a failed upload does not let the next run expose files. Raises an
 * alert if a job starts to leave out an encrypted folder. Returns the record with those options.
 */
async function rememberOptions (context: ClientContext, folder: OpenFolder): Promise<FolderRecord> {
  const [{ job }, { name, state, isReadable, store, record, encryption, leftOut, content }] = [context, folder]
  await alertOfLeftOutKeys(context, folder)
  const unreported = leftOut.filter((path) => !record.reported.includes(path))
  if (isUnattended(job) && unreported.length > 0) {
    job?.report({
      notice: `The job for ${name} now leaves out these encrypted entries of ${content.path}: ${
        shortList(unreported)
      }. To store them as plaintext too, publish once by hand with --allow-plaintext`
    })
  }
  // Keys that the name may refuse do not replace known ones.
  const takesKeys = state === undefined ? !record.recipients?.length : encryption?.isChange === false
  const timeless = folder.disks.fileWithoutChangeTime
  if (timeless !== undefined && record.knowsOfRereads !== true) {
    note(
      context,
      `The disk of ${timeless} does not record when a file was changed, as exFAT and FAT do not. An edit that keeps the size and the date is therefore found only within ${rereadDays} days, in which each file is read again.`
    )
  }
  if (encryption?.nameCipher !== undefined) await saveNameCipher(context, encryption.nameCipher)
  const saved = {
    ...record,
    ...timeless !== undefined && { knowsOfRereads: true },
    ...takesKeys && encryption && { recipients: encryption.recipients },
    ...takesKeys && state && encryption && await acceptNameKey(context, name, encryption),
    ...job && { reported: [...leftOut, ...folder.keyFiles] }
  }
  // An empty base would make the next publish take every file of the name for someone else's.
  const author = isReadable && (record.merges === true || record.base.size > 0) ? state?.current.author : undefined
  await saveRecord(context, store, tightened(store, saved), { author })
  return saved
}

/** Records a new version. Without `plan.edit`, all files were uploaded. */
async function recordStored (context: ClientContext, folder: OpenFolder, plan: PlannedPublish, version: NameVersion) {
  const { isReadable, store, local, cache, encryption, content, content: { log } } = folder
  const next = {
    ...plan.next,
    ...encryption && { recipients: encryption.recipients, ...await acceptNameKey(context, folder.name, encryption) }
  }
  if (!isReadable) return await saveRecord(context, store, next, { isConfirmed: true })
  const root = rootOf(context, version, plan.state && (await local.hash()).folderBlocks)
  // The files can differ from those of the plan.
  const sent = (plan.edit === undefined ? log.entries() : plan.sent).filter(({ path }) => !content.isHeld(path))
  const held = content.held.size === 0 ? [] : [...folder.record.base].filter(([path]) => content.isHeld(path))
  const base = held.length === 0 && plan.edit ? next.base : new Map([...held, ...plan.edit ? next.base : []])
  const record = await recordVersion(
    folder.record,
    { next: { ...next, base }, sent },
    {
      version,
      root,
      previous: plan.state?.current,
      isWhole: !plan.merges && content.held.size === 0,
      readOf: (path) => ({ digest: log.digestOf(path), isStable: log.isStable(path) })
    }
  )
  // Only the server knows the CID of a ciphertext.
  for (const { path, storedAt } of plan.edit === undefined || encryption !== undefined ? sent : []) {
    const node = log.digestOf(path) === undefined ? undefined : await nodeAt(root, storedAt)
    if (node instanceof StoredNode) cache.replace(path, node)
  }
  await cache.save()
  await saveRecord(context, store, record, { author: version.author, isConfirmed: true })
}

async function apply (
  context: ClientContext,
  folder: OpenFolder,
  plan: PlannedPublish,
  events: PublishEvents
): Promise<UploadResult> {
  const [
    { isReadable, options, store, record, local, content, encryption: { nameCipher } = {} },
    { state, rescue, edit }
  ] = [folder, plan]
  await requireWithinAccount(context, folder, plan)
  if (state !== undefined && rescue !== undefined) {
    // A publish that the server will refuse must not leave a pin behind.
    await requireAcceptable(folder, plan)
    await storeRescue(context, state, rescue, nameCipher)
    events.onRescued?.(rescue)
  }
  const request = crypto.randomUUID()
  // Without these entries, a file that is stored now and deleted later would stay in the name.
  if (record.merges === true && plan.sent.length > 0) {
    await saveRecord(context, store, { ...tightened(store, record), sending: { request, entries: plan.sent } })
  }
  const optionsFor = (applied: PlannedPublish): SendOptions => ({
    ...options,
    nameCipher,
    request,
    merges: plan.next.merges,
    // A change that arrives during the upload must be merged or rescued too.
    replaces: isReadable ? headsOf(state).map(({ cid }) => cid) : undefined,
    onVersion: async (version) => {
      events.onStored?.(applied, version)
      await recordStored(context, folder, applied, version).catch((cause: unknown) => {
        if (record.merges === true || context.job !== undefined) {
          throw new UsageError(`the version is stored, but ${errorText(cause)}`, { cause })
        }
        note(context, `warning: the base of this folder was not updated (${errorText(cause)})`)
      })
    }
  })
  let reason = plan.fullBecause
  try {
    const result = state && edit && await uploadEdit(context, folder, { state, edit }, optionsFor(plan))
    if (result !== undefined) return result
  } catch (error) {
    // A merge never falls back to a full upload, which would replace other people's files.
    reason = plan.merges ? undefined : reuseProblem(error)
    if (reason === undefined) throw error
  }
  if (reason !== undefined) note(context, `Uploading everything, because ${reason}.`)
  const reuses = state !== undefined && content.kind === 'file' && reason === undefined
  return await uploadAll(
    context,
    folder,
    optionsFor({ ...plan, edit: undefined }),
    reuses ? (await local.hash()).ciphertexts : undefined
  )
}

/** Returns the result, and the plan that has led to it. */
export async function sendFolder (
  context: ClientContext,
  opened: OpenFolder,
  events: PublishEvents
): Promise<UploadResult & { readonly plan: PlannedPublish }> {
  const folder = { ...opened, record: await rememberOptions(context, opened) }
  const { name, record, planOptions: { changesRecipients, sync } } = folder
  return await commitChange(folder.isReadable ? folder.state : undefined, async (found) => {
    // A sync that sends nothing gets no refusal from the server.
    if (sync && found && keysOf(found.current) !== keysOf(folder.options)) {
      throw new UsageError('the encryption of the name was changed in the meantime, so nothing was synced. Try again')
    }
    const merges = found !== undefined && record.merges === true && !changesRecipients
    const plan = await planPublish(context, folder, merges ? await withoutConflicts(context, found) : found)
    folder.disks.requirePresent()
    await events.decide(plan.decisions, subjectOf(folder), plan)
    const result = await apply(context, folder, plan, events)
    events.onSent?.(result)
    return { ...result, plan }
  }, async () => {
    const effect = record.merges === true ? 'Merging with the new version' : 'This publish replaces that change'
    note(context, `The name was changed in the meantime. ${effect}.`)
    return await findName(context, name)
  })
}
