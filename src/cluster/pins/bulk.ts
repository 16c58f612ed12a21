/** The steps that editing and restoring share: working in chunks, and writing conditionally. */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently, mapConcurrently } from '../../base/async/concurrently.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { FollowerModeError } from '../../base/errors.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { EditorContext } from '../components.ts'
import type { GuardOptions } from '../freshness/freshness.ts'
import type { Purpose } from '../freshness/policy.ts'
import { hasChangesOf } from '../members/known-changes.ts'

const chunkSize = 500
/** Chunks overlap, because each one waits for its CRDT batch to be committed. */
const concurrentChunks = 4

/** Rejects if the other peers would not accept the changes of this one. */
export async function requireWriter (
  { options, requireTrust }: EditorContext,
  { signal }: AbortOptions
): Promise<void> {
  if (options.followerMode) throw new FollowerModeError()
  await requireTrust({ signal })
}

/**
 * Rejects if this peer cannot write, or if the state of its pinset does not permit the purpose. Otherwise waits until
 * the pinset has every acknowledged change.
 */
export async function catchUp (
  components: EditorContext,
  purpose: Purpose,
  { signal, target }: GuardOptions
): Promise<void> {
  const { consensus: { log }, freshness } = components
  await requireWriter(components, { signal })
  await freshness.require(purpose, { signal, target })
  await log.confirm?.({ signal })
  await log.settled()
}

/**
 * Waits briefly until this peer has received every pinset change that an online server has acknowledged. Returns false
 * if some changes may still be missing.
 */
export async function hasAllChanges (components: EditorContext, abort: AbortOptions): Promise<boolean> {
  const { self, consensus: { log, peerset } } = components
  let hasAll = await log.confirm?.(abort) ?? true
  await log.settled()
  await forEachConcurrently(await peerset.peers(), 64, async (peer) => {
    if (!peer.equals(self) && !await hasChangesOf(components, peer, abort)) hasAll = false
  })
  return hasAll
}

async function* chunksOf<T> (items: Iterable<T> | AsyncIterable<T>, { signal }: AbortOptions): AsyncGenerator<T[]> {
  let chunk: T[] = []
  for await (const item of items) {
    signal?.throwIfAborted()
    if (chunk.push(item) < chunkSize) continue
    yield chunk
    chunk = []
  }
  if (chunk.length > 0) yield chunk
}

/** Runs `work` on chunks of the items, and yields the results in order. */
export async function* inChunks<I, O> (
  items: Iterable<I> | AsyncIterable<I>,
  work: (chunk: readonly I[]) => Promise<readonly O[]>,
  abort: AbortOptions
): AsyncGenerator<O> {
  for await (const outcome of mapConcurrently(chunksOf(items, abort), concurrentChunks, work)) {
    abort.signal?.throwIfAborted()
    if ('error' in outcome) throw outcome.error
    yield* outcome.value
  }
}

export const failure = (cid: CID, error: unknown): { cid: CID, outcome: 'failed', error: string } => ({
  cid,
  outcome: 'failed',
  error: errorText(error)
})

export interface Write {
  /** The pin that must still be in the pinset, or undefined if the CID must not be in it. */
  readonly before: Pin | undefined
  readonly after: Pin
}

/**
 * Writes the parts of sharded content, and then its root. A write whose condition fails is skipped without an error, so
 * callers must read the pins afterwards.
 */
export async function writeAll (
  { consensus: { log } }: EditorContext,
  writes: readonly Write[],
  { signal }: AbortOptions
): Promise<void> {
  const put = async ({ before, after }: Write): Promise<void> =>
    await log.put(after, { signal, unlessChanged: before, unlessExists: before === undefined })
  const parts = writes.filter(({ after }) => after.type !== 'meta-pin')
  await forEachConcurrently(parts, Math.min(parts.length, 64), put)
  for (const write of writes) if (write.after.type === 'meta-pin') await put(write)
}
