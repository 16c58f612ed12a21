/** Reads the source of a publish: an upload, or content that is already stored. */
import type { CID } from 'multiformats/cid'
import { interruptible } from '../../base/async/abortable.ts'
import { TimeoutError, within } from '../../base/async/signals.ts'
import { CodedError } from '../../base/error-codes.ts'
import { InvalidValueError, PinRefusedError } from '../../base/errors.ts'
import type { PeerContext } from '../../cluster/components.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import type { PutBlock } from '../../content/adder/directory.ts'
import type { Linked } from '../../content/adder/linked.ts'
import { dagSize } from '../../content/ipfs/dag/dag-size.ts'
import { nodeOf } from '../../content/ipfs/dag/dag-walk.ts'
import { depthFirst } from '../../content/ipfs/dag/depth-first.ts'
import { type BlockGet, parsePath, PathNotFoundError, resolvePath } from '../../content/ipfs/dag/resolve.ts'
import type { PublishOptions } from '../../content/versions/names.ts'
import { inlineBlock, isSupportedCodec, linksOf } from '../../model/blocks/block.ts'
import { UnsupportedCodecError } from '../../model/blocks/errors.ts'

type Components = Pick<PeerContext, 'connector' | 'clock' | 'isExternal'>
type Entries = AsyncIterable<AddEntry>

/** How long to wait for a block while no bytes of it arrive, in ms. */
const blockTimeout = 30_000

export const invalidRequest = (field: string, reason: string): Error =>
  new InvalidValueError(field, reason, { errorCode: 'invalid_request' })

/** Returns a reader for the blocks below `root`. */
export const blockReader =
  ({ connector, clock }: Components, root: CID, external = false): BlockGet => async (cid, options) =>
    inlineBlock(cid) ?? await within(
      clock,
      blockTimeout,
      options,
      async ({ signal }, onBytes) => await connector.blockGet(cid, { signal, onBytes, root, external })
    ).catch((cause: unknown) => {
      if (!(cause instanceof TimeoutError)) throw cause
      throw new CodedError(
        `no machine supplied the block ${cid}. Check that the content is pinned, and its holders are online`,
        {
          cause,
          errorCode: 'content_unavailable'
        }
      )
    })

/** Resolves the path of a source. Only an `/ipns/` path is read from the public network. */
export async function openPath (
  components: Components,
  path: string,
  { maxSize, signal }: PublishOptions
): Promise<{ readonly cid: CID, readonly blockGet: BlockGet }> {
  if (!path.startsWith('/ipns/')) {
    const blockGet = blockReader(components, rootOf(path))
    const found = await resolvePath(path, blockGet, { signal }).catch((error: unknown) => {
      throw error instanceof PathNotFoundError ? invalidRequest('path', error.message) : error
    })
    return { cid: found, blockGet }
  }
  if (maxSize === undefined) throw invalidRequest('max-size', 'is required for an /ipns/ path, whose size is unknown')
  const external = await components.isExternal?.(path, 'pin', { signal })
  const cid = await components.connector.resolve(path, { signal, external })
  return { cid, blockGet: blockReader(components, cid, external) }
}

function rootOf (path: string): CID {
  try {
    return parsePath(path).root
  } catch {
    throw invalidRequest('path', 'must be a CID, an /ipfs/ path or an /ipns/ path')
  }
}

/** Passes the blocks of a DAG to `put`, except those that are inlined in their CIDs. */
export async function copyDag (
  root: CID,
  blockGet: BlockGet,
  put: PutBlock,
  { maxSize = Infinity, signal }: PublishOptions
): Promise<Linked> {
  const first = await blockGet(root, { signal })
  const blocks = depthFirst(
    { cid: root },
    first,
    { children: (step, bytes) => linksOf(step.cid, bytes).map((cid) => ({ cid })), key: ({ cid }) => nodeOf(cid) },
    blockGet,
    { signal }
  )
  let counted = 0
  for await (const block of blocks) {
    if (!isSupportedCodec(block.cid)) throw new UnsupportedCodecError(block.cid)
    counted += block.bytes.length
    if (counted > maxSize) throw new PinRefusedError(`the content is larger than max-size, which is ${maxSize} bytes`)
    if (inlineBlock(block.cid) === undefined) await put(block)
  }
  return { cid: root, size: dagSize(root, first) ?? counted }
}

/** Applies `wrap` to every stream that the client supplies: the list of entries, and the content of each file. */
async function* wrapStreams (
  entries: Entries | Iterable<AddEntry>,
  wrap: <T>(stream: AsyncIterable<T>) => AsyncIterable<T>
): Entries {
  for await (const entry of Symbol.asyncIterator in entries ? wrap(entries) : entries) {
    yield entry.kind === 'file' ? { ...entry, content: wrap(entry.content) } : entry
  }
}

/** Yields the entries of an upload, and stops waiting for the client once the signal aborts. */
export const abortableEntries = (entries: Entries | Iterable<AddEntry>, signal: AbortSignal): Entries =>
  wrapStreams(entries, (stream) => interruptible(stream, signal))

/**
 * Yields the items of `source`, and signals each wait for an item. Calls `watch` when a wait begins. `watch` returns a
 * function, which is called when that wait ends.
 */
async function* watched<T> (source: AsyncIterable<T>, watch: () => () => void): AsyncGenerator<T> {
  let stop = watch()
  try {
    for await (const item of source) {
      stop()
      yield item
      stop = watch()
    }
  } finally {
    stop()
  }
}

/** Starts a timer whenever an upload waits for its client. `start` returns the function that cancels the timer. */
export const timedEntries = (entries: Entries | Iterable<AddEntry>, start: () => () => void): Entries =>
  wrapStreams(entries, (stream) => watched(stream, start))

/** Calls `onFailure` if one of the streams that the client supplies fails, as it does when the connection is lost. */
export const observedEntries = (entries: Entries | Iterable<AddEntry>, onFailure: () => void): Entries =>
  wrapStreams(entries, async function* (stream) {
    try {
      yield* stream
    } catch (error) {
      onFailure()
      throw error
    }
  })
