/**
 * Publishes local content. Uploads only its differences from the current version if possible, and otherwise all of it.
 */
import { ApiError } from '../../../../src/api/errors.ts'
import type { UploadEntry } from '../../../../src/api/multipart/writer.ts'
import { forEachConcurrently } from '../../../../src/base/async/concurrently.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type ErrorCode, errorCodeOf } from '../../../../src/base/error-codes.ts'
import { directoryLinks } from '../../../../src/content/ipfs/dag/content-reader.ts'
import { unixFsNode } from '../../../../src/content/ipfs/dag/unixfs-node.ts'
import { type ChangeCounts, changesBetween, countChanges } from '../../../../src/content/versions/changes.ts'
import { headsOf } from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion, PublishOptions, PublishResult } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { quoted } from '../../invocation.ts'
import { findName, type PublishContext, sendVersion } from '../lookup/requests.ts'
import type { Found, Totals } from '../upload/files.ts'
import { editOf, hashContent, type HashedContent, type Source } from './compare.ts'
import { keepUnchanged } from './kept-entries.ts'
import { treeOf } from './versions.ts'

export interface Upload extends Source {
  readonly name: string
  readonly options: PublishOptions
}

export interface UploadResult extends PublishResult {
  readonly uploaded: Totals
  /** The counts of changed files. Set only if the content was compared with the version that it replaces. */
  readonly changes?: ChangeCounts
}

/** The maximum number of attempts to upload only the differences while other clients change the published name. */
const maxComparisons = 3
/** The error codes with which the server reports an unreadable block. `undefined` covers errors of its block store. */
const readFailures = new Set<ErrorCode | undefined>(['content_unavailable', 'no_provider', 'timeout', undefined])

/**
 * Uploads only the differences from the current version. Returns the result, or a string with the reason why all of the
 * content must be uploaded. Returns undefined for a single file that has changed.
 */
async function sendDifferences (
  context: PublishContext,
  upload: Upload,
  hashed: HashedContent,
  state: NameState
): Promise<UploadResult | string | undefined> {
  const [{ name, content, options }, { current }] = [upload, state]
  const stored = treeOf(context, current, hashed.folderBlocks)
  const found = await keepUnchanged(context, upload, hashed.tree, stored)
    .then(async ({ tree }) => await toArray(changesBetween(stored, tree)))
    .catch(errorText)
  context.signal.throwIfAborted()
  if (typeof found === 'string') return `the current version cannot be read (${found})`
  if (content.kind === 'file' && found.length > 0) return undefined
  const edit = editOf(found)
  if (edit === undefined) return 'the current version is not a folder that can be reused'
  const { remove, selection } = edit
  const uploaded = content.kind === 'file' ? { files: 0, bytes: 0 } : await content.totals({ selection })
  try {
    // The request is sent even without differences, because the server then confirms that a holder has the content.
    const result = await sendVersion(
      context,
      name,
      () =>
        content.kind === 'file'
          ? { kind: 'path', path: current.content }
          : { kind: 'edit', remove, entries: content.entries({ selection }) },
      { ...options, size: uploaded.bytes, replaces: headsOf(state).map(({ cid }) => cid) }
    )
    return { ...result, uploaded, changes: await countChanges(found) }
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

/** Hashes the content and publishes only its changes. Returns undefined if all of the content must be uploaded. */
async function uploadChanges (
  context: PublishContext,
  upload: Upload,
  base: NameState
): Promise<UploadResult | undefined> {
  const { err } = context
  const hashed = await hashContent(context, upload)
  let state: NameState | undefined = base
  for (let attempt = 1; state !== undefined && attempt <= maxComparisons; attempt++) {
    try {
      const outcome = await sendDifferences(context, upload, hashed, state)
      if (typeof outcome !== 'string') return outcome
      err(`Uploading everything, because ${printable(outcome)}.\n`)
      break
    } catch (error) {
      if (errorCodeOf(error) !== 'heads_changed') throw error
      err('The name was changed in the meantime. This publish replaces that change.\n')
      state = await findName(context, upload.name)
    }
  }
  return undefined
}

/** Fills the cache with the CIDs that the server gave to the uploaded files. Reads only the blocks of `folders`. */
async function cacheUploaded (
  context: PublishContext,
  { content, cache }: Upload,
  version: NameVersion,
  folders: ReadonlySet<string>
): Promise<void> {
  const { root, blockGet } = treeOf(context, version)
  if (content.kind === 'file') return cache.set('', { cid: root, size: version.size })
  for (const pending = [{ prefix: '', cid: root }]; pending.length > 0;) {
    await forEachConcurrently(pending.splice(0), 8, async ({ prefix, cid }) => {
      const node = unixFsNode(cid, await blockGet(cid, {}))
      if (node.kind !== 'directory' && node.kind !== 'shard') return
      for await (const link of directoryLinks(node, blockGet, {})) {
        const path = prefix + link.name
        if (folders.has(path)) pending.push({ prefix: `${path}/`, cid: link.cid })
        else cache.set(path, { cid: link.cid, size: Number(link.size) })
      }
    })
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

/** Publishes the content. If `base` (the current state of the name) is given, tries to upload only the changes. */
export async function uploadVersion (context: PublishContext, upload: Upload, base?: NameState): Promise<UploadResult> {
  const { name, content, totals, options, cache } = upload
  const edited = base && await uploadChanges(context, upload, base)
  if (edited !== undefined) return edited
  const folders = new Set<string>()
  const skips = (file: Found): boolean => {
    cache.lookUp(file)
    return false
  }
  let attempts = 0
  async function* entries (): AsyncGenerator<UploadEntry> {
    attempts++
    for await (const entry of content.entries({ skips })) {
      if (entry.kind === 'directory') folders.add(entry.path)
      yield entry
    }
  }
  const openSource = () => ({ kind: content.kind, entries: entries() })
  const result = await sendVersion(context, name, openSource, { ...options, size: totals.bytes })
  // After a retry, the version may be that of an earlier attempt, when the files were different. Errors are ignored,
  // because they only make the next publish read more files.
  if (attempts === 1 && cache.hasUnknown) await cacheUploaded(context, upload, result.version, folders).catch(() => {})
  await cache.save()
  return { ...result, uploaded: totals }
}
