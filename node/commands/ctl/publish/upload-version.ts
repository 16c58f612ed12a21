/**
 * Publishes local content. Uploads only its differences from the current version if possible, and otherwise all of it.
 */
import { ApiError } from '../../../../src/api/errors.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type ErrorCode, errorCodeOf } from '../../../../src/base/error-codes.ts'
import { changesBetween, countChanges } from '../../../../src/content/versions/changes.ts'
import { headsOf } from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { quoted } from '../../invocation.ts'
import { findName, type PublishContext, type SendOptions, sendVersion } from '../lookup/requests.ts'
import { usesUploadToken } from '../lookup/upload-token.ts'
import type { Found } from '../upload/files.ts'
import { editOf, editWithMoves, hashContent, type HashedContent } from './local/compare.ts'
import { keepUnchanged } from './local/kept-entries.ts'
import { mergeFolder } from './merge-folder.ts'
import { describes, entriesOfVersion, recordVersion } from './publish-base.ts'
import { rescueFiles, rescues } from './rescue.ts'
import { skipUnchanged } from './unchanged.ts'
import { mergingUpload } from './up-to-date.ts'
import type { Upload, UploadResult } from './upload.ts'
import { rootOf, treeOf } from './versions.ts'

/** The maximum number of attempts to upload only the differences while other clients change the published name. */
const maxComparisons = 3
/** The error codes with which the server reports an unreadable block. `undefined` covers errors of its block store. */
const readFailures = new Set<ErrorCode | undefined>(['content_unavailable', 'no_provider', 'timeout', undefined])

/**
 * Uploads only the differences from the current version. Returns the result, or a string with the reason why all of the
 * content must be uploaded. Returns undefined for a single file that has changed, or that an upload token must send
 * again because it cannot name a CID.
 */
async function sendDifferences (
  context: PublishContext,
  upload: Upload,
  hashed: HashedContent,
  state: NameState
): Promise<UploadResult | string | undefined> {
  const [{ name, content, options }, { current }] = [upload, state]
  const stored = treeOf(context, current, hashed.folderBlocks)
  const compared = await keepUnchanged(context, upload, hashed.tree, stored).then(async ({ tree }) => {
    const found = await toArray(changesBetween(stored, tree))
    return { found, edit: content.encryption === undefined ? editOf(found) : await editWithMoves(found, stored, tree) }
  }).catch(errorText)
  context.signal.throwIfAborted()
  if (typeof compared === 'string') return `the current version cannot be read (${compared})`
  const { found, edit } = compared
  if (content.kind === 'file' && found.length > 0) return undefined
  if (edit === undefined) return 'the current version is not a folder that can be reused'
  const [{ remove, move, selection }, { ciphertexts }] = [edit, hashed]
  const uploaded = content.kind === 'file' ? { files: 0, bytes: 0 } : await content.totals({ selection })
  const request: SendOptions = {
    ...options,
    size: content.storedSize(uploaded),
    replaces: headsOf(state).map(({ cid }) => cid),
    onVersion: async (version) => await record(context, upload, version, hashed)
  }
  const skipped = found.length === 0 ? await skipUnchanged(context, state, request) : undefined
  if (skipped === undefined && content.kind === 'file' && await usesUploadToken(context, name)) return undefined
  try {
    // The request is sent even without differences, because the server then confirms that a holder has the content.
    const result = skipped ?? await sendVersion(
      context,
      name,
      () =>
        content.kind === 'file'
          ? { kind: 'path', path: current.content }
          : { kind: 'edit', remove, move, entries: content.entries({ selection, ciphertexts }) },
      request
    )
    return { ...result, uploaded, changes: await countChanges(found), replaced: state }
  } catch (error) {
    const isUnreadable = error instanceof ApiError && error.code === 500 && readFailures.has(error.errorCode)
    // The server's message is about an edit, which the user has not asked for.
    if (errorCodeOf(error) === 'edit_refused') {
      return 'the current version is incomplete, may not be the latest one, or differs too much to be reused'
    }
    if (!isUnreadable) throw error
    return `the current version cannot be reused (${errorText(error)})`
  }
}

/**
 * Makes the base equal to a new version. Without `hashed`, all files were uploaded, and the cache also gets the CIDs that
 * the server has given them. The version is published by now, so a failure is only a warning.
 */
async function record (
  context: PublishContext,
  { content, cache, base }: Upload,
  version: NameVersion,
  hashed?: HashedContent
): Promise<void> {
  if (base === undefined) return
  try {
    const root = rootOf(context, version, hashed?.folderBlocks)
    const entries = await entriesOfVersion(root, content, hashed && ((path, folder) => describes(base, path, folder)))
    // After a retry, the version may be that of an earlier attempt, when a file was different.
    for (const [path, linked] of entries) {
      if (content.log?.digestOf(path) === undefined) continue
      // A file that was encrypted again has a new CID, even if the cache knew it.
      if (content.encryption === undefined) cache.set(path, linked)
      else cache.replace(path, linked)
    }
    await cache.save()
    await recordVersion(base, content, version, entries)
  } catch (error) {
    context.err(`warning: the base of this folder was not updated (${printable(errorText(error))})\n`)
  }
}

/** Warns if a full upload has given unchanged content of a shared name new CIDs, or if that cannot be ruled out. */
export async function warnOfNewCids (
  context: PublishContext,
  { content, totals }: Upload,
  state: NameState,
  version: NameVersion
): Promise<void> {
  if (!state.current.shared) return
  const [now, before] = [treeOf(context, version), treeOf(context, state.current)]
  const kept = await keepUnchanged(context, { content, totals }, now, before).catch(() => undefined)
  if (kept?.hasKept !== false) printNewCidsWarning(context, state, version, kept !== undefined)
}

export function printNewCidsWarning (
  context: PublishContext,
  { name, current, versions }: NameState,
  version: NameVersion,
  isCertain: boolean
): void {
  const rollback = `${context.program} name rollback ${quoted(name)} ${
    versionId(current, [version, ...versions])
  } --share`
  context.err(
    `Warning: this upload ${
      isCertain ? 'gave' : 'may have given'
    } unchanged files or folders new CIDs, and links to their old CIDs no longer work. To restore them, run: ${
      printable(rollback)
    }\n`
  )
}

async function uploadAll (
  context: PublishContext,
  upload: Upload,
  state: NameState | undefined,
  ciphertexts: HashedContent['ciphertexts']
): Promise<UploadResult> {
  const { name, content, totals, options, cache, base } = upload
  const skips = (file: Found): boolean => {
    cache.lookUp(file)
    return false
  }
  const openSource = () => ({ kind: content.kind, entries: content.entries({ skips, ciphertexts }) })
  const result = await sendVersion(context, name, openSource, {
    ...options,
    size: content.storedSize(totals),
    // A change that arrives during the upload must be merged or rescued too.
    replaces: base?.merges === true || rescues(upload) ? headsOf(state).map(({ cid }) => cid) : undefined,
    onVersion: async (version) => {
      await upload.onReplaced?.()
      await record(context, upload, version)
    }
  })
  return { ...result, uploaded: totals, replaced: state }
}

/**
 * Publishes the content to a name that is in the state `given`. Unless `isFull` is set, tries to upload only the changes.
 * Unless the folder merges and keeps the recipients, the name then equals the content.
 */
export async function uploadVersion (
  context: PublishContext,
  upload: Upload,
  given: NameState | undefined,
  isFull: boolean
): Promise<UploadResult> {
  const [{ err }, { name, base }] = [context, upload]
  let hashed: HashedContent | undefined
  const hash = async (): Promise<HashedContent> => hashed ??= await hashContent(context, upload)
  for (let [state, attempt] = [given, 1];; attempt++) {
    const merging = state && await mergingUpload(context, upload, state)
    if (state !== undefined && merging !== undefined) return await mergeFolder(context, merging, state)
    try {
      if (state !== undefined) await rescueFiles(context, upload, state, hash)
      const outcome = state === undefined || isFull || attempt > maxComparisons
        ? undefined
        : await sendDifferences(context, upload, await hash(), state)
      if (typeof outcome === 'object') return outcome
      if (outcome !== undefined) err(`Uploading everything, because ${printable(outcome)}.\n`)
      const ciphertexts = upload.content.kind === 'file' && outcome === undefined ? hashed?.ciphertexts : undefined
      return await uploadAll(context, upload, state, ciphertexts)
    } catch (error) {
      if (errorCodeOf(error) !== 'heads_changed' || attempt > maxComparisons) throw error
    }
    if (base?.merges !== true) err('The name was changed in the meantime. This publish replaces that change.\n')
    state = await findName(context, name)
  }
}
