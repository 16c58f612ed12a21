/**
 * Publishes local content. Uploads only its differences from the current version if possible, and otherwise all of it.
 */
import { CID } from 'multiformats/cid'
import { ApiError } from '../../../../src/api/errors.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type ErrorCode, errorCodeOf } from '../../../../src/base/error-codes.ts'
import { type ChangeCounts, countChanges } from '../../../../src/content/versions/changes.ts'
import { headsOf } from '../../../../src/content/versions/history.ts'
import type { NameState, PublishOptions, PublishResult } from '../../../../src/content/versions/names.ts'
import { findName, type PublishContext, sendVersion } from '../lookup/requests.ts'
import type { Totals } from '../upload/files.ts'
import { changesFrom, editOf, hashContent, type HashedContent } from './compare.ts'
import type { LocalContent } from './local-content.ts'
import { blocksBelow } from './versions.ts'

export interface Upload {
  readonly name: string
  readonly content: LocalContent
  /** The file count and the size of the whole content, including any files that need not be uploaded. */
  readonly totals: Totals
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
 * content must be uploaded.
 */
async function sendDifferences (
  context: PublishContext,
  { name, content, options }: Upload,
  hashed: HashedContent,
  state: NameState
): Promise<UploadResult | string> {
  const { current } = state
  const found = await toArray(
    changesFrom(CID.parse(current.content), hashed, blocksBelow(context, CID.parse(current.cid)))
  )
    .catch(errorText)
  context.signal.throwIfAborted()
  if (typeof found === 'string') return `the current version cannot be read (${found})`
  const edit = editOf(found)
  if (edit === undefined) return 'the current version is not a folder that can be edited'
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
    if (!isUnreadable && errorCodeOf(error) !== 'edit_refused') throw error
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
  const hashed = await hashContent(context, upload.content, upload.options, upload.totals.bytes)
  let state: NameState | undefined = base
  for (let attempt = 1; state !== undefined && attempt <= maxComparisons; attempt++) {
    if (upload.content.kind === 'file' && hashed.root.cid.toString() !== state.current.content) break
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

/** Publishes the content. If `base` (the current state of the name) is given, tries to upload only the changes. */
export async function uploadVersion (context: PublishContext, upload: Upload, base?: NameState): Promise<UploadResult> {
  const { name, content, totals, options } = upload
  const edited = base && await uploadChanges(context, upload, base)
  if (edited !== undefined) return edited
  const openSource = () => ({ kind: content.kind, entries: content.entries() })
  return { ...await sendVersion(context, name, openSource, { ...options, size: totals.bytes }), uploaded: totals }
}
