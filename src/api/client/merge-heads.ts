/** Ends the conflicts of a name by publishing the merge of its heads. */
import * as dagPb from '@ipld/dag-pb'
import * as raw from 'multiformats/codecs/raw'
import { toArray } from '../../base/async/to-array.ts'
import { errorText } from '../../base/component.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import { commitChange } from '../../content/versions/commit.ts'
import { headsOf } from '../../content/versions/history.ts'
import { type Addition, planEdit } from '../../content/versions/merge/edit-plan.ts'
import { contentOf, StoredNode, type VersionBlocks } from '../../content/versions/merge/nodes.ts'
import { MergeRefusedError, orRefusal, previewMerge } from '../../content/versions/merge/preview.ts'
import type { Copy } from '../../content/versions/merge/three-way.ts'
import {
  HeadsChangedError,
  type NameSource,
  type NameState,
  type NameVersion,
  type PublishResult
} from '../../content/versions/names.ts'
import type { UploadEntry } from '../multipart/writer.ts'
import type { PublishCallOptions } from './publish-options.ts'
import type { UploadEntries } from './requests/upload.ts'

export interface MergeAccess {
  /** Returns a reader for the blocks of a version. It must have its own abort signal. */
  readonly blocksOf: (version: NameVersion) => VersionBlocks
  /** Publishes a version of the name. It calls `openSource` again for each attempt, and adds any `nameCipher`. */
  readonly publish: (openSource: () => NameSource<UploadEntries>, options: PublishCallOptions) => Promise<PublishResult>
  /** False in a browser, which must have the whole body of a request before it sends it. */
  readonly canStream: boolean
}

export interface MergeResult extends PublishResult {
  readonly copies: readonly Copy[]
}

/** Returns a stored entry as an upload, with its mode and its time. */
export async function entryOf ({ path, node, isFolder }: Addition, canStream: boolean): Promise<UploadEntry> {
  if (!(node instanceof StoredNode) || (node.cid.code !== dagPb.code && node.cid.code !== raw.code)) {
    throw new Error(`${JSON.stringify(path)} is neither a file nor a folder`)
  }
  const [attributes, content] = [await node.attributes(), isFolder ? undefined : await node.content()]
  if (content === undefined) return { ...attributes, kind: 'directory', path }
  if (content.kind === 'symlink') return { ...attributes, kind: 'symlink', path, target: content.target }
  if (canStream) return { ...attributes, kind: 'file', path, content: content.chunks() }
  // A browser can keep a Blob on disk.
  const parts: Blob[] = []
  for await (const chunk of content.chunks()) parts.push(new Blob([new Uint8Array(chunk)]))
  return { ...attributes, kind: 'file', path, content: new Blob(parts) }
}

/**
 * Publishes the merge of all heads as an edit of the current version. The files that only other heads have are
 * downloaded and uploaded again. Throws MergeRefusedError if the heads cannot be merged, and HeadsChangedError if they
 * are no longer those of `state`.
 */
export async function mergeHeads (
  access: MergeAccess,
  state: NameState,
  options: Pick<PublishCallOptions, 'signal' | 'onUpload'> = {}
): Promise<MergeResult> {
  const { signal } = options
  const { current, entries, copies } = await previewMerge(
    (version) => contentOf(version, access.blocksOf(version)),
    state,
    signal
  )
  const { remove, move, additions } = await orRefusal(state, signal, async () => await planEdit(current, entries))
  /** The reason why the upload ended early. The request itself reports only that it was interrupted. */
  let failure: unknown
  const fail = (error: unknown): never => {
    throw failure = error
  }
  async function* watched (chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    try {
      yield* chunks
    } catch (error) {
      fail(error)
    }
  }
  async function* uploads (): AsyncGenerator<UploadEntry> {
    failure = undefined
    for (const addition of additions) {
      const entry = await entryOf(addition, access.canStream).catch(fail)
      yield entry.kind === 'file' && Symbol.asyncIterator in entry.content
        ? { ...entry, content: watched(entry.content) }
        : entry
    }
  }
  try {
    const buffered = access.canStream ? undefined : await toArray(uploads())
    const result = await access.publish(() => ({ kind: 'edit', remove, move, entries: buffered ?? uploads() }), {
      ...options,
      replaces: headsOf(state).map(({ cid }) => cid),
      size: additions.reduce(
        (sum, { node, isFolder }) => sum + (!isFolder && node instanceof StoredNode ? node.size : 0),
        0
      ),
      // The files are copied as they are stored, so they have the recipients of all heads.
      recipientsHash: state.current.recipientsHash,
      preserveMode: true,
      preserveMtime: true
    })
    return { ...result, copies }
  } catch (cause) {
    signal?.throwIfAborted()
    if (failure !== undefined) {
      throw new MergeRefusedError(state, `a version cannot be read (${errorText(failure)})`, { cause: failure })
    }
    throw errorCodeOf(cause) === 'edit_refused' ? new MergeRefusedError(state, errorText(cause), { cause }) : cause
  }
}

export interface ConflictOptions extends Pick<PublishCallOptions, 'signal'> {
  /** Reads the current state of the name. */
  readonly read: () => Promise<NameState | undefined>
  /** Receives the merge, and the state whose conflicts it has ended. */
  readonly onMerged: (result: MergeResult, state: NameState) => void
}

/** Merges the conflicts of a name, if it has any, even while others change it. Returns its state afterwards. */
export const mergeConflicts = async (
  access: MergeAccess,
  given: NameState | undefined,
  { read, onMerged, signal }: ConflictOptions
): Promise<NameState | undefined> =>
  await commitChange(given, async (state) => {
    if (state === undefined || state.conflicts.length === 0) return state
    await mergeHeads(access, state, { signal }).then((result) => onMerged(result, state), (error: unknown) => {
      // A version with too few copies is published nevertheless.
      if (errorCodeOf(error) !== 'fewer_copies') throw error
    })
    const latest = await read()
    if (latest !== undefined && latest.conflicts.length > 0) throw new HeadsChangedError(headsOf(latest))
    return latest
  }, read)
