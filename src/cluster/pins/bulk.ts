/** The steps that editing and restoring share: working in chunks, and writing conditionally. */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently, mapConcurrently } from '../../base/async/concurrently.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { FollowerModeError, PinRefusedError } from '../../base/errors.ts'
import { catchesUp, type LogProgress } from '../../model/log-progress.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { partialPinsetError } from '../../pinset/reader/held-pinset.ts'
import type { EditorContext } from '../components.ts'
import { hasChangesOf } from '../members/known-changes.ts'

const chunkSize = 500
/** Chunks overlap, because each one waits for its CRDT batch to be committed. */
const concurrentChunks = 4

/** Rejects if this peer cannot write. Otherwise waits until the pinset has every acknowledged change. */
export async function catchUp (
  { options, consensus: { log }, freshness, requireTrust }: EditorContext,
  abort: AbortOptions
): Promise<void> {
  if (options.followerMode) throw new FollowerModeError()
  await requireTrust(abort)
  await freshness.caughtUp(abort)
  await log.confirm?.(abort)
  await log.settled()
}

/** Like `catchUp`, but also rejects after a stalled replay, because an edit could undo a removal that it holds back. */
export async function catchUpForEdit (components: EditorContext, abort: AbortOptions): Promise<void> {
  const { replay } = components.consensus
  await catchUp(components, abort)
  if (replay?.state === 'stalled' && replay.pinset.isHolding) throw partialPinsetError('changed')
}

/** Waits briefly for the changes that this peer knows of but has not applied, and rejects if some remain. */
export async function requireSynced (
  { consensus, freshness, clock }: EditorContext,
  abort: AbortOptions
): Promise<void> {
  // A peer that lags does not know how many changes it lacks, so treat that number as infinite.
  const read = async (): Promise<LogProgress> => ({
    ...consensus.progress(),
    ...(freshness.lag !== undefined || freshness.isReplaying) && { known: Infinity }
  })
  if (await catchesUp(read, clock, abort)) return
  throw new PinRefusedError('this machine is still receiving the pinset. Follow it with "health sync"', {
    errorCode: 'conflict'
  })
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
