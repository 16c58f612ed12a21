/** Sends other pinswarm peers the part of the DAG that they are missing. */
import { startTimer } from '../../../base/async/signals.ts'
import type { Logger } from '../../../base/component.ts'
import { asError, systemClock } from '../../../base/component.ts'
import { framesOf } from '../../../base/encoding/frames.ts'
import { DecodeError } from '../../../base/errors.ts'
import type { ByteStream } from '../../../network/transport/transport.ts'
import { sortedHeads } from '../../crdt/heads.ts'
import { type SortKey, sortKeyPriority } from '../store/block-order.ts'
import type { BlockMerger } from '../store/stored-map.ts'
import {
  blocksPerFrame,
  decodeSyncRequest,
  encodeSyncResponse,
  maxSyncRequest,
  type RangeSummary,
  type SyncResponse
} from './frames.ts'
import type { PriorityRange } from './summary.ts'
import { Comparison } from './summary.ts'

/** Number of blocks read from the store per batch. */
const readAtOnce = 500
/** Maximum number of heads sent before the other blocks. */
const maxHeadsFirst = 1024
/** The time in ms after which the response begins, even if the comparison of the blocks has not ended. */
const planTimeout = 1000

export interface SyncServerOptions {
  /** Timeout in ms for a requester that stops reading. */
  readonly idleTimeout: number
  /** Called with the reason when a request is malformed. */
  readonly onBadRequest: (reason: string) => void
}

/** Serves one stream with backpressure, and aborts it if the requester stops reading. Never rejects. */
export async function serveSync (
  stream: ByteStream,
  map: BlockMerger,
  log: Logger,
  { idleTimeout, onBadRequest }: SyncServerOptions,
  isBusy: boolean
): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined
  const within = async <T>(work: Promise<T>): Promise<T> => {
    timer = setTimeout(() => {
      stream.abort(new Error(`the requesting peer was idle for ${idleTimeout} ms`))
    }, idleTimeout)
    try {
      return await work
    } finally {
      clearTimeout(timer)
    }
  }
  const send = async (response: SyncResponse): Promise<void> => {
    await within(stream.write(encodeSyncResponse(response)))
  }
  try {
    const request = await within(readRequest(stream))
    // Refuse the request if this peer is busy. Also refuse if this peer is missing blocks, because it then cannot send
    // all parents before their children.
    if (isBusy || map.wanted.size > 0) await send({ kind: 'refusal' })
    else await respond(map, request, stream.closed, send)
    await stream.closeWrite()
  } catch (error) {
    const reason = asError(error)
    log.debug('sync stream of %s ended: %s', stream.remotePeer, reason.message)
    if (reason instanceof DecodeError) onBadRequest(reason.message)
    stream.abort(reason)
  }
}

async function readRequest (stream: ByteStream): Promise<readonly RangeSummary[]> {
  for await (const body of framesOf(stream.source, maxSyncRequest)) return decodeSyncRequest(body)
  throw new DecodeError('the sync stream ended without a request')
}

async function respond (
  map: BlockMerger,
  request: readonly RangeSummary[],
  signal: AbortSignal,
  send: (response: SyncResponse) => Promise<void>
): Promise<void> {
  const heads = sortedHeads(map.heads).toSorted((one, other) => other.height - one.height).slice(0, maxHeadsFirst)
  const comparison = new Comparison(map.blocks)
  const comparing = comparison.run(map.order({ signal }), request)
  const late = Promise.withResolvers<boolean>()
  const stopTimer = startTimer(systemClock, planTimeout, () => late.resolve(true))
  const isLate = await Promise.race([comparing.then(() => false), late.promise]).finally(stopTimer)
  const hasBlocks = isLate || comparison.ranges.length > 0
  // The count can fall below the truth if blocks are merged during the comparison. The requester allows for that.
  await send({ kind: 'plan', blocks: hasBlocks ? Math.max(1, comparison.blocks) : 0 })
  if (hasBlocks) {
    for (const { cid } of heads) {
      const bytes = await map.block(cid)
      if (bytes !== undefined) await send({ kind: 'heads', blocks: [bytes] })
    }
    await comparing
    await sendBlocks(map, upToHeads(comparison.ranges, heads[0]?.height ?? 0), signal, send)
  }
  await send({ kind: 'end' })
}

/**
 * Trims the ranges so that no block above the announced heads is sent. Such blocks were added after the sync began, and
 * are announced over pubsub as usual.
 */
const upToHeads = (ranges: readonly PriorityRange[], height: number): readonly PriorityRange[] =>
  ranges.map(({ from, upTo }) => ({ from, upTo: Math.min(upTo, height) }))

/**
 * Sends the blocks in these priority ranges. This includes blocks that were merged after the block count was announced.
 */
async function sendBlocks (
  map: BlockMerger,
  ranges: readonly PriorityRange[],
  signal: AbortSignal,
  send: (response: SyncResponse) => Promise<void>
): Promise<void> {
  let frame: Uint8Array[] = []
  let bytes = 0
  const flush = async (): Promise<void> => {
    if (frame.length > 0) await send({ kind: 'blocks', blocks: frame })
    frame = []
    bytes = 0
  }
  for await (const sortKeys of map.order({ signal })) {
    const chosen = within(sortKeys, ranges)
    for (let from = 0; from < chosen.length; from += readAtOnce) {
      for (const block of await map.blocksAt(chosen.slice(from, from + readAtOnce))) {
        if (block === undefined || block.length === 0) continue
        frame.push(block)
        bytes += block.length + 4
        if (bytes >= blocksPerFrame) await flush()
      }
    }
  }
  await flush()
}

function within (sortKeys: readonly SortKey[], ranges: readonly PriorityRange[]): readonly SortKey[] {
  return sortKeys.filter((sortKey) => {
    const priority = sortKeyPriority(sortKey)
    return ranges.some(({ from, upTo }) => priority >= from && priority <= upTo)
  })
}
