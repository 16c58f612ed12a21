/** Ends the conflicts of a name by publishing the merge of its heads. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { toArray } from '../../base/async/to-array.ts'
import { errorText } from '../../base/component.ts'
import { CodedError, errorCodeOf } from '../../base/error-codes.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import { headsOf } from '../../content/versions/history.ts'
import { type Addition, planEdit } from '../../content/versions/merge/edit-plan.ts'
import { mergedHeads } from '../../content/versions/merge/heads.ts'
import { type Entries, StoredNode } from '../../content/versions/merge/nodes.ts'
import type { Copy, Merged } from '../../content/versions/merge/three-way.ts'
import type { NameSource, NameState, NameVersion, PublishResult } from '../../content/versions/names.ts'
import { recipientsHashesOf } from '../../content/versions/recipients.ts'
import { versionId } from '../../content/versions/version-ids.ts'
import type { UploadEntry } from '../multipart/writer.ts'
import type { PublishCallOptions } from './names.ts'
import type { UploadEntries } from './requests/upload.ts'

export interface MergeAccess {
  /** Returns a reader for the blocks of a version. It must have its own abort signal. */
  readonly blocksOf: (version: NameVersion) => BlockGet
  /** Publishes a version of the name. It calls `openSource` again for each attempt. */
  readonly publish: (openSource: () => NameSource<UploadEntries>, options: PublishCallOptions) => Promise<PublishResult>
  /** False in a browser, which must have the whole body of a request before it sends it. */
  readonly canStream: boolean
}

export interface MergeResult extends PublishResult {
  readonly copies: readonly Copy[]
}

/** The heads cannot be merged, so the user must choose one of them. */
export class MergeRefusedError extends CodedError {
  override name = 'MergeRefusedError'
  constructor ({ name }: NameState, reason: string, options?: ErrorOptions) {
    super(`the conflicts of ${JSON.stringify(name)} cannot be merged, because ${reason}`, {
      ...options,
      errorCode: 'edit_refused'
    })
  }
}

const contentOf = (version: NameVersion, blockGet: BlockGet): StoredNode =>
  new StoredNode({ cid: CID.parse(version.content), size: version.size }, blockGet)

/**
 * Merges the heads in memory. Throws MergeRefusedError if one of them is shared or is not a readable folder, or if they
 * are not all encrypted alike.
 */
export async function previewMerge (
  { blocksOf }: Pick<MergeAccess, 'blocksOf'>,
  state: NameState,
  signal?: AbortSignal
): Promise<Merged & { readonly current: Entries }> {
  const heads = headsOf(state)
  const refusal = (version: NameVersion, problem: string): Error =>
    new MergeRefusedError(state, `the version ${versionId(version, state.versions)} ${problem}`)
  const shared = heads.find((head) => head.shared)
  if (shared !== undefined) throw refusal(shared, 'is shared')
  // Files of such a head would be plaintext, or unreadable, in the merged version. Leaving them out would lose them.
  const [hash] = recipientsHashesOf(heads)
  const foreign = heads.find(({ recipientsHash }) => recipientsHash !== hash)
  if (foreign !== undefined) {
    throw refusal(foreign, foreign.recipientsHash === undefined ? 'is not encrypted' : 'has other recipients')
  }
  const roots = new Map(state.versions.map((version) => [version.cid, contentOf(version, blocksOf(version))]))
  const open = async (version: NameVersion): Promise<Entries> => {
    const entries = await roots.get(version.cid)?.entries()
    if (entries === undefined && heads.includes(version)) throw refusal(version, 'is not a folder')
    return entries ?? new Map()
  }
  return await orRefusal(state, signal, async () => ({
    ...await mergedHeads(state, open),
    current: await open(state.current)
  }))
}

async function orRefusal<T> (state: NameState, signal: AbortSignal | undefined, read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (cause) {
    signal?.throwIfAborted()
    if (cause instanceof MergeRefusedError) throw cause
    throw new MergeRefusedError(state, `a version cannot be read (${errorText(cause)})`, { cause })
  }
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
  const { current, entries, copies } = await previewMerge(access, state, signal)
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
