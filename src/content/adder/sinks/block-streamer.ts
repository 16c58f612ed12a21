/**
 * Streams blocks to all destinations concurrently. A destination that fails or stalls is dropped. So is one that keeps
 * enough faster ones waiting: it fetches the rest once the content is pinned.
 */
import type { PeerId } from '@libp2p/interface'
import { Channel } from '../../../base/async/bounded-queue.ts'
import { anySignal, pauseFor } from '../../../base/async/signals.ts'
import type { Clock, Logger } from '../../../base/component.ts'
import { errorText, monotonicTime, systemClock } from '../../../base/component.ts'
import { CodedError, type CodedErrorOptions, errorCodeOf } from '../../../base/error-codes.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import type { NodeWithMeta } from '../../../network/rpc/methods.ts'
import type { RpcClient } from '../../../network/rpc/rpc.ts'
import type { Delivery } from '../adder.ts'
import type { AdderComponents } from '../components.ts'
import { linkedSize } from '../linked-size.ts'

/** Thrown when sending blocks failed for every destination. `cause` is the first destination's error. */
class AllDestinationsFailedError extends CodedError {
  override name = 'AllDestinationsFailedError'
  /** @param reasons the failure reason of each destination */
  constructor (reasons: readonly string[], options?: CodedErrorOptions) {
    super(`failed to put block on all destinations: ${reasons.join('; ')}`, options)
  }
}

export interface StreamerComponents extends Pick<AdderComponents, 'refuseOffline'> {
  /** The local peer, which is never dropped for being slow, because it is the best source for the others. */
  readonly self?: PeerId | undefined
  readonly rpc: Pick<RpcClient, 'stream'>
  readonly logger: Logger
  readonly clock?: Clock | undefined
}

/** Maximum bytes buffered per destination. */
const channelLimit = 4 * 1024 * 1024
/** A destination that accepts no bytes for this many milliseconds is dropped. */
const stallTimeout = 120_000
/**
 * How long a destination may keep the others waiting, in ms. The allowance grows by a quarter of the time in which it
 * does not, so that a long upload tolerates short delays. Its maximum is well below the time for which the other
 * destinations protect unpinned blocks from garbage collection.
 */
const initialAllowance = 2000
const maxAllowance = 10_000
const sampleInterval = 250

interface Destination {
  readonly peer: PeerId
  readonly channel: Channel<NodeWithMeta>
  readonly abort: AbortController
  readonly sent: Promise<void>
  failure: unknown
  isDone: boolean
  allowance: number
  /**
   * The number of pieces of data sent to this destination. A block can be sent in several pieces. Each piece counts as
   * progress, because under a bandwidth limit a large block can take longer than `stallTimeout`.
   */
  parts: number
}

export class BlockStreamer {
  readonly #destinations: readonly Destination[]
  readonly #logger: Logger
  readonly #clock: Clock
  readonly #startedAt: number
  /** Resolves when all streams have ended. */
  readonly #ended: Promise<unknown>
  #isAborted = false

  /** @param needed the number of destinations that must receive all blocks before the content is pinned */
  constructor (
    peers: readonly PeerId[],
    { self, logger, clock = systemClock, ...network }: StreamerComponents,
    signal: AbortSignal,
    needed = Infinity
  ) {
    this.#logger = logger
    this.#clock = clock
    this.#startedAt = monotonicTime(clock)
    this.#destinations = peers.map((peer) => this.#open(network, peer, signal))
    const ended = new AbortController()
    this.#ended = Promise.all([
      Promise.all(this.#destinations.map(({ sent }) => sent)).then(() => ended.abort(null)),
      peers.length > needed && this.#dropSlow(needed, self, ended.signal)
    ])
  }

  #open (
    { rpc, refuseOffline }: Pick<StreamerComponents, 'rpc' | 'refuseOffline'>,
    peer: PeerId,
    outer: AbortSignal
  ): Destination {
    const channel = new Channel<NodeWithMeta>(channelLimit, ({ bytes }) => bytes.length)
    const abort = new AbortController()
    const send = async (): Promise<void> => {
      const signal = anySignal([outer, abort.signal])
      try {
        await refuseOffline?.(peer, { signal })
        const replies = rpc.stream(peer, 'IPFSConnector.BlockStream', channel, {
          signal,
          onSent: () => destination.parts++
        })[Symbol.asyncIterator]()
        while ((await replies.next()).done !== true) { /* Wait for the stream to end. The peer sends no replies. */ }
      } catch (error) {
        if (destination.failure !== undefined) return
        destination.failure = error ?? new Error('block stream failed')
        // If the upload was refused or canceled, its caller gets that error, and the peer has not failed.
        if (!this.#isAborted && !outer.aborted) this.#logger.error('sending blocks to %s failed: %s', peer, error)
      } finally {
        destination.isDone = true
        signal.clear()
        channel.end()
      }
    }
    const destination: Destination = {
      peer,
      channel,
      abort,
      failure: undefined,
      isDone: false,
      parts: 0,
      allowance: initialAllowance,
      sent: Promise.resolve().then(send)
    }
    return destination
  }

  /**
   * Queues a block for every destination that has not failed. If any buffer is full, returns a promise that resolves
   * when all buffers have space again. `size` is the cumulative size of the block and its descendants, if known.
   */
  put (block: Block, size?: number): Promise<void> | undefined {
    const node: NodeWithMeta = { ...block, cumulativeSize: size === undefined ? linkedSize(block) : BigInt(size) }
    const working = this.#destinations.filter(({ failure }) => failure === undefined)
    if (working.length === 0) return this.#rejectAllFailed()
    const full = working.flatMap(({ channel }) => channel.add(node) ?? [])
    // Start the stall timer only if a buffer is full, because most blocks can be queued without waiting.
    return full.length === 0 ? undefined : this.#whenDrained(working, full)
  }

  async #rejectAllFailed (): Promise<never> {
    throw this.#allFailed()
  }

  async #whenDrained (working: readonly Destination[], full: ReadonlyArray<Promise<void>>): Promise<void> {
    const taken = new AbortController()
    const watching = this.#dropStalled(working, taken.signal)
    try {
      await Promise.all(full)
    } finally {
      taken.abort()
    }
    await watching
  }

  /**
   * Drops every destination that accepts no block within `stallTimeout`. A slow destination is kept as long as it
   * accepts some of its queued blocks. Runs until the signal aborts.
   */
  async #dropStalled (working: readonly Destination[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const before = working.map(({ channel, parts }) => channel.taken + parts)
      await pauseFor(this.#clock, stallTimeout, signal)
      if (signal.aborted) return
      for (const [index, { channel, abort, parts }] of working.entries()) {
        if (!channel.full || channel.taken + parts !== before[index]) continue
        abort.abort(new Error(`the peer did not accept any blocks for ${stallTimeout / 1000} s`))
        channel.end()
      }
    }
  }

  /** Drops destinations that keep at least `needed` others waiting for too long. Runs until the signal aborts. */
  async #dropSlow (needed: number, self: PeerId | undefined, signal: AbortSignal): Promise<void> {
    const isBehind = ({ channel, isDone }: Destination): boolean => !isDone && (channel.full || channel.ended)
    for (;;) {
      await pauseFor(this.#clock, sampleInterval, signal)
      if (signal.aborted) return
      const working = this.#destinations.filter(({ failure }) => failure === undefined)
      const areOthersWaiting = working.filter((each) => !isBehind(each)).length >= needed
      for (const each of working) {
        const change = areOthersWaiting && isBehind(each) ? -sampleInterval : sampleInterval / 4
        each.allowance = Math.min(maxAllowance, each.allowance + change)
        if (each.allowance > 0 || each.peer.equals(self)) continue
        this.#logger.info('%s is slow, and will fetch the remaining blocks itself', each.peer)
        each.abort.abort(each.failure = new Error('slower than the other peers'))
        each.channel.end()
      }
    }
  }

  /** Resolves when the remaining destinations have stored all blocks. Rejects if every destination failed. */
  async finish (): Promise<void> {
    for (const { channel } of this.#destinations) channel.end()
    await this.#ended
    if (this.#destinations.every(({ failure }) => failure !== undefined)) throw this.#allFailed()
  }

  /** The destinations that received all blocks and those that failed. Valid after `finish` has resolved. */
  get delivery (): Delivery {
    const [delivered, failed] = [
      this.#destinations.filter(({ failure }) => failure === undefined),
      this.#destinations.filter(({ failure }) => failure !== undefined)
    ]
    return {
      delivered: delivered.map(({ peer }) => peer),
      startedAt: this.#startedAt,
      failed: failed.map(({ peer, failure }) => ({
        peer,
        reason: errorText(failure),
        isAway: failure instanceof Error && failure.name === 'DialError'
      }))
    }
  }

  /** Aborts all streams and waits for them to end. */
  async abort (reason: unknown): Promise<void> {
    this.#isAborted = true
    for (const { channel, abort } of this.#destinations) {
      abort.abort(reason)
      channel.end()
    }
    await this.#ended
  }

  #allFailed (): AllDestinationsFailedError {
    const reasons = this.delivery.failed.map(({ peer, reason }) => `${peer}: ${reason}`)
    const codes = this.#destinations.map(({ failure }) => errorCodeOf(failure))
    const errorCode = (['out_of_space', 'ipfs_unreachable', 'peer_unreachable', 'timeout'] as const)
      .find((code) => codes.includes(code))
    return new AllDestinationsFailedError(reasons, { cause: this.#destinations[0]?.failure, errorCode })
  }
}
