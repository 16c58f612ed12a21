/** Publishes local content: only its differences from the current version if that is possible, and otherwise all of it. */
import { CID } from 'multiformats/cid'
import { ApiError } from '../../../../src/api/errors.ts'
import { errorText } from '../../../../src/component.ts'
import { printable } from '../../../../src/encoding/printable.ts'
import { type ErrorCode, errorCodeOf } from '../../../../src/error-codes.ts'
import { headsOf } from '../../../../src/names/history.ts'
import type { NameState, PublishOptions, PublishResult } from '../../../../src/names/names.ts'
import { remoteCluster } from '../backup/remote-cluster.ts'
import type { CtlContext } from '../command.ts'
import { findName, sendVersion } from '../names/requests.ts'
import { isInteractive, progressBar } from '../progress.ts'
import type { OnModified, Totals } from '../upload/files.ts'
import { differencesFrom, hashContent, type HashedContent } from './compare.ts'
import type { LocalContent } from './local-content.ts'

export interface Upload {
  readonly name: string
  readonly content: LocalContent
  /** The totals of all of the content. */
  readonly totals: Totals
  readonly options: PublishOptions
  readonly onModified: OnModified
}

export interface UploadResult extends PublishResult {
  readonly uploaded: Totals
}

/** How long the peer searches for a block of the current version, in ms. */
const blockTimeout = 20_000
/** How often to compare with a name that others keep changing. */
const maxComparisons = 3
/** The codes with which a server fails to read a block. The errors of a block store have none. */
const readFailures = new Set<ErrorCode | undefined>(['content_unavailable', 'no_provider', 'timeout', undefined])

/** Returns the result, or the reason why everything must be uploaded. */
async function sendDifferences (
  context: CtlContext,
  { name, content, options, onModified }: Upload,
  hashed: HashedContent,
  state: NameState
): Promise<UploadResult | string> {
  const { current } = state
  const remote = remoteCluster(context.client, context.signal, blockTimeout)
  const download = async (cid: CID) => await remote.block(CID.parse(current.cid), cid)
  const differences = await differencesFrom(CID.parse(current.content), hashed, download).catch(errorText)
  context.signal.throwIfAborted()
  if (differences === undefined) return 'the current version is not a folder that can be edited'
  if (typeof differences === 'string') return `the current version cannot be read (${differences})`
  const { remove, upload } = differences
  const uploaded = content.kind === 'file' ? { files: 0, bytes: 0 } : await content.totals(upload)
  try {
    // The request is sent even without differences, because the server then confirms that a holder has the content.
    const result = await sendVersion(
      context,
      name,
      () =>
        content.kind === 'file'
          ? { kind: 'path', path: current.content }
          : { kind: 'edit', remove, entries: content.entries(upload, onModified) },
      { ...options, size: uploaded.bytes, replaces: headsOf(state).map(({ cid }) => cid) }
    )
    return { ...result, uploaded }
  } catch (error) {
    const isUnreadable = error instanceof ApiError && error.code === 500 && readFailures.has(error.errorCode)
    if (!isUnreadable && errorCodeOf(error) !== 'edit_refused') throw error
    return `the current version cannot be reused (${errorText(error)})`
  }
}

/** Returns undefined if everything must be uploaded. */
async function uploadChanges (context: CtlContext, upload: Upload, base: NameState): Promise<UploadResult | undefined> {
  const { err, signal } = context
  const bar = isInteractive() ? progressBar(upload.totals.bytes, err) : undefined
  if (bar !== undefined) err('Comparing with the current version.\n')
  const hashed = await hashContent(upload.content, signal, bar?.update).finally(bar?.clear)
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

/** Publishes the content. Without `base`, uploads all of it. */
export async function uploadVersion (context: CtlContext, upload: Upload, base?: NameState): Promise<UploadResult> {
  const { name, content, totals, options, onModified } = upload
  const edited = base && await uploadChanges(context, upload, base)
  if (edited !== undefined) return edited
  const openSource = () => ({ kind: content.kind, entries: content.entries(undefined, onModified) })
  return { ...await sendVersion(context, name, openSource, { ...options, size: totals.bytes }), uploaded: totals }
}
