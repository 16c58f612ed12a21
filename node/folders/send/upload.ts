/** Sends the version that a plan describes. */
import { ApiError } from '../../../src/api/errors.ts'
import { errorText } from '../../../src/base/component.ts'
import { type ErrorCode, errorCodeOf } from '../../../src/base/error-codes.ts'
import { lacksCorrections } from '../../../src/base/foreign-errors.ts'
import { parentsOf } from '../../../src/content/ipfs/dag/path-below.ts'
import type { NameState, PublishResult } from '../../../src/content/versions/names.ts'
import type { PlannedEdit } from '../../../src/features/folders/types.ts'
import type { ClientContext } from '../../client/context.ts'
import { type SendOptions, sendVersion } from '../../client/send-version.ts'
import { usesUploadToken } from '../../client/upload-token.ts'
import { UsageError } from '../../system/usage-error.ts'
import type { Found, Totals } from '../disk/files.ts'
import type { EntryOptions } from './content.ts'
import { ChangedFileError, FilesInUse, listHeld } from './files-in-use.ts'
import type { OpenFolder } from './open-folder.ts'
import { skipUnchanged } from './unchanged.ts'

export interface UploadResult extends PublishResult {
  readonly uploaded: Totals
  /** The files that have grown since their stored part was read. */
  readonly grown: ReadonlySet<string>
  /** False if files were held or have vanished, so that the version has other changes than the plan. */
  readonly isAsPlanned: boolean
}

const outcomeOf = ({ content, listing }: OpenFolder, { uploaded, grown }: FilesInUse, planned: readonly string[]) => ({
  uploaded,
  grown,
  isAsPlanned: content.held.size === 0
    && uploaded.files === planned.filter((path) => listing.get(path) === false).length
})

/** The error codes with which the server reports an unreadable block. `undefined` covers errors of its block store. */
const readFailures = new Set<ErrorCode | undefined>(['content_unavailable', 'no_provider', 'timeout', undefined])

/** Returns the reason why the current version cannot be edited, if that is the cause of an error. */
export function reuseProblem (error: unknown): string | undefined {
  // The server's message is about an edit, which the user has not asked for.
  if (errorCodeOf(error) === 'edit_refused') {
    return 'the current version is incomplete, may not be the latest one, or differs too much to be reused'
  }
  if (errorCodeOf(error) === 'unknown_method') return errorText(error)
  const isUnreadable = error instanceof ApiError && error.code === 500 && readFailures.has(error.errorCode)
  return isUnreadable ? `the current version cannot be reused (${errorText(error)})` : undefined
}

/** Returns an error handler that explains why an earlier release has refused an upload with files in use. */
const explainOlder = ({ content: { held } }: OpenFolder) => (cause: unknown): never => {
  if (!(cause instanceof ApiError) || !lacksCorrections(cause.message)) throw cause
  throw new UsageError(
    `nothing was published, because files are in use${
      held.size === 0 ? '' : `: ${listHeld(held)}`
    }. The server runs pinswarm 0.7.0 or earlier, which cannot store the rest. Upgrade it, or try again`,
    { cause }
  )
}

/** Uploads every file. `ciphertexts` are sent in place of the files that would be encrypted again. */
export async function uploadAll (
  context: ClientContext,
  folder: OpenFolder,
  request: SendOptions,
  ciphertexts?: EntryOptions['ciphertexts']
): Promise<UploadResult> {
  const [{ name, content, totals, cache }, inUse] = [folder, new FilesInUse(folder, context.signal)]
  // The cache must see each file before it is read, in order to take its new CID afterwards.
  const skips = (file: Found): boolean => {
    cache.lookUp(file)
    return false
  }
  const placement = { uploadedAt: (path: string) => path, heldPaths: () => [...content.held.keys()] }
  const openSource = () => ({ kind: content.kind, entries: inUse.entries({ skips, ciphertexts }, placement) })
  const send = async () =>
    await sendVersion(context, name, openSource, { ...request, size: content.storedSize(totals) })
  const result = await send().catch(async (error: unknown) =>
    error instanceof ChangedFileError ? await send() : explainOlder(folder)(error)
  )
  return { ...result, ...outcomeOf(folder, inUse, [...folder.listing.keys()]) }
}

/** Returns the local paths that an edit sends, with their folders. */
export const selectionOf = ({ uploads }: Pick<PlannedEdit, 'uploads'>): ReadonlySet<string> =>
  new Set(uploads.keys().flatMap((path) => [path, ...parentsOf(path)]))

/** Sends an edit. Returns undefined for a single file that an upload token must send again, because it cannot name a CID. */
export async function uploadEdit (
  context: ClientContext,
  folder: OpenFolder,
  { state, edit: { remove, move, uploads } }: { readonly state: NameState, readonly edit: PlannedEdit },
  request: SendOptions
): Promise<UploadResult | undefined> {
  const [{ name, content, local, planOptions }, inUse] = [folder, new FilesInUse(folder, context.signal)]
  const selection = selectionOf({ uploads })
  const uploaded = uploads.size === 0 ? { files: 0, bytes: 0 } : await content.totals({ selection })
  const [options, { ciphertexts }] = [{ ...request, size: content.storedSize(uploaded) }, await local.hash()]
  const placement = {
    uploadedAt: (path: string) => uploads.get(path),
    // The plan has already left alone the entries that were held before it.
    heldPaths: () => [...uploads].flatMap(([path, storedAt]) => content.isHeld(path) ? storedAt : [])
  }
  const skipped = remove.length + move.length + uploads.size === 0
    ? await skipUnchanged(context, state, options, planOptions.sync !== undefined)
    : undefined
  if (skipped === undefined && content.kind === 'file' && await usesUploadToken(context, name)) return undefined
  // The request is sent even without changes, because the server then confirms that a holder has the content.
  const result = skipped ?? await sendVersion(
    context,
    name,
    () =>
      content.kind === 'file'
        ? { kind: 'path', path: state.current.content }
        : { kind: 'edit', remove, move, entries: inUse.entries({ selection, ciphertexts }, placement) },
    options
  ).catch(explainOlder(folder))
  return { ...result, ...outcomeOf(folder, inUse, [...uploads.keys()]) }
}
