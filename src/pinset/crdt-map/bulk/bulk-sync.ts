/**
 * Fetches the missing part of the DAG from a trusted pinswarm peer in one stream, instead of block by block (see
 * frames.ts and receiver.ts). If the stream breaks, the merged blocks are kept and the next peer sends the remaining
 * blocks.
 */
import type { PeerId } from '@libp2p/interface'
import { onAbort, startTimer, withTimeout } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Clock, Logger } from '../../../base/component.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { framesOf } from '../../../base/encoding/frames.ts'
import { DecodeError } from '../../../base/errors.ts'
import type { ByteStream, Transport } from '../../../network/transport/transport.ts'
import type { BlockMerger } from '../store/stored-map.ts'
import { decodeSyncResponse, encodeSyncRequest, maxSyncResponse, syncProtocol } from './frames.ts'
import { BulkReceiver, type OnHeads } from './receiver.ts'
import { serveSync } from './server.ts'
import { summarize } from './summary.ts'

export type SyncStreams = Pick<
  Transport,
  'openStream' | 'handle' | 'unhandle' | 'connectedPeers' | 'onConnect' | 'onDisconnect' | 'penalize'
>

/** Times are in ms. */
export interface BulkSyncOptions {
  /** Timeout for opening the stream, for the first response frame, and between frames. @default 10_000 */
  readonly answerTimeout?: number | undefined
  /** How long a peer is skipped after a failed sync. @default 30_000 */
  readonly refusalTime?: number | undefined
  /** Number of blocks merged per batch. @default 4000 */
  readonly groupBlocks?: number | undefined
}

export interface BulkSyncComponents {
  /** Defaults to the pinset's sync protocol. */
  readonly protocol?: string | undefined
  readonly map: BlockMerger
  readonly streams: SyncStreams
  readonly isTrusted: (peer: PeerId) => boolean
  readonly onHeads?: OnHeads | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/** Minimum transfer rate in bytes per second. Every `minRate` bytes received extend the timeout by one second. */
const minRate = 16 * 1024
/**
 * The time in ms by which each local block extends the timeout. The sender is silent while it reads the part of its
 * index that both peers have. That takes about 0.005 ms per block on an idle machine.
 */
const comparisonTime = 0.2
/** Maximum number of streams served concurrently. Further requesters are refused and try another peer. */
const maxServed = 16
const maxInboundStreams = 4
/**
 * Each peer may send at most `times` requests within `time` ms. Requests are limited because each response reads the
 * whole index of blocks.
 */
const quota = { times: 12, time: 60_000 }

export class BulkSync {
  readonly #components: BulkSyncComponents
  readonly #protocol: string
  readonly #options: Required<{ [K in keyof BulkSyncOptions]: number }>
  /** The peers that are temporarily skipped. Each is skipped for `time` ms, starting at the timestamp `since`. */
  readonly #refused = new Map<string, { readonly since: number, readonly time: number }>()
  readonly #serving = new Set<ByteStream>()
  /** Counts each peer's requests in the current rate limit window, which started at the timestamp `since`. */
  #requests = { since: -Infinity, times: new Map<string, number>() }
  /** The peers that the current sync has already tried. */
  readonly #tried = new Set<string>()
  #sending: ByteStream | undefined
  #tasks = new TaskGroup()
  #unsubscribers: ReadonlyArray<() => void> = []
  #incoming: BulkReceiver | undefined
  #received = 0

  constructor (components: BulkSyncComponents, options: BulkSyncOptions = {}) {
    this.#components = components
    this.#protocol = components.protocol ?? syncProtocol
    this.#options = {
      answerTimeout: options.answerTimeout ?? 10_000,
      refusalTime: options.refusalTime ?? 30_000,
      groupBlocks: options.groupBlocks ?? 4000
    }
  }

  /** Number of blocks that the current sender has announced and that are not merged yet. */
  get expected (): number {
    return this.#incoming?.expected ?? 0
  }

  /** Total frame bytes received from all peers. */
  get received (): number {
    return this.#received
  }

  /** Starts serving bulk sync. `onPeer` is called for each peer that connects from now on. */
  async start (onPeer: (peer: PeerId) => void): Promise<void> {
    const { streams, map, logger } = this.#components
    this.#tasks = new TaskGroup()
    this.#unsubscribers = [
      streams.onConnect((peer) => {
        this.forgive(peer)
        onPeer(peer)
      }),
      streams.onDisconnect((peer) => {
        this.forgive(peer)
      })
    ]
    await streams.handle(this.#protocol, (stream) => {
      const busy = this.#isOverLimit(stream.remotePeer) || this.#serving.size >= maxServed
        || [...this.#serving].some(({ remotePeer }) => remotePeer.equals(stream.remotePeer))
      const serving = serveSync(stream, map, logger, {
        idleTimeout: 3 * this.#options.answerTimeout,
        onBadRequest: (reason) => {
          streams.penalize(stream.remotePeer, reason, 10)
        }
      }, busy).finally(() => {
        this.#serving.delete(stream)
      })
      this.#serving.add(stream)
      void this.#tasks.track(serving)
    }, { maxInboundStreams })
  }

  async stop (): Promise<void> {
    const reason = new Error('stopped')
    this.#tasks.abort(reason)
    for (const unsubscribe of this.#unsubscribers) unsubscribe()
    await this.#components.streams.unhandle(this.#protocol)
    for (const stream of this.#serving) stream.abort(reason)
    await this.#tasks.idle()
    this.#refused.clear()
  }

  /** Allows requests to a previously skipped peer again. */
  forgive (peer: PeerId): void {
    this.#refused.delete(peer.toString())
  }

  /** Returns the peers that can be queried now, starting with those in `first`. */
  candidates (first: readonly PeerId[] = []): readonly PeerId[] {
    const { streams, isTrusted } = this.#components
    const peers = new Map(streams.connectedPeers().filter(isTrusted).map((peer) => [peer.toString(), peer]))
    const names = [...new Set([...first.map(String).filter((name) => peers.has(name)), ...peers.keys()])]
    return names.flatMap((name) => peers.get(name) ?? []).filter((peer) => !this.#isRefused(peer))
  }

  #refuse (peer: PeerId, time: number): void {
    this.#refused.set(peer.toString(), { since: this.#components.clock.now(), time })
  }

  #isRefused (peer: PeerId): boolean {
    const refusal = this.#refused.get(peer.toString())
    return refusal !== undefined && timeSince(this.#components.clock, refusal.since) < refusal.time
  }

  /** Switches from the current sender to another peer, if an untried one exists. */
  skip (): void {
    if (this.#others([]).length > 0) this.#sending?.abort(new Error('bulk sync is slow, switching to another peer'))
  }

  #others (first: readonly PeerId[]): readonly PeerId[] {
    return this.candidates(first).filter((candidate) => !this.#tried.has(candidate.toString()))
  }

  #isOverLimit (peer: PeerId): boolean {
    const { clock } = this.#components
    if (timeSince(clock, this.#requests.since) >= quota.time) this.#requests = { since: clock.now(), times: new Map() }
    const times = (this.#requests.times.get(peer.toString()) ?? 0) + 1
    this.#requests.times.set(peer.toString(), times)
    if (times === 2 * quota.times) this.#components.streams.penalize(peer, 'too many bulk sync requests', 10)
    return times > quota.times
  }

  /**
   * Tries one peer after another until one has sent all of its blocks. Resolves with false if none did. Never rejects.
   */
  async run (first: readonly PeerId[]): Promise<boolean> {
    const { logger, streams } = this.#components
    this.#tried.clear()
    while (!this.#tasks.signal.aborted) {
      const [peer] = this.#others(first)
      if (peer === undefined) return false
      this.#tried.add(peer.toString())
      try {
        const merged = await this.#syncFrom(peer)
        if (merged !== undefined) {
          logger[merged > 0 ? 'info' : 'debug']('finished bulk sync with', peer, 'blocks', merged)
          return true
        }
        this.#refuse(peer, this.#options.answerTimeout)
      } catch (error) {
        if (this.#tasks.signal.aborted) return false
        const unknown = error instanceof Error && error.name === 'UnsupportedProtocolError'
        if (unknown) logger.debug('peer does not support', this.#protocol, peer)
        else logger.warn('bulk sync failed with', peer, errorText(error))
        if (error instanceof DecodeError) streams.penalize(peer, `bulk sync: ${error.message}`, 10)
        this.#refuse(peer, unknown ? Infinity : this.#options.refusalTime)
      } finally {
        this.#incoming = undefined
        this.#components.map.expectFew()
      }
    }
    return false
  }

  /** Syncs from one peer. Returns the number of blocks received, or undefined if the peer refused. */
  async #syncFrom (peer: PeerId): Promise<number | undefined> {
    const { map, streams, clock } = this.#components
    const { signal } = this.#tasks
    const summary = await summarize(map.order({ signal }), map.blocks)
    const stream = await withTimeout(
      clock,
      this.#options.answerTimeout,
      { signal },
      async (options) => await streams.openStream(peer, this.#protocol, options)
    )
    const unsubscribe = onAbort(signal, () => {
      stream.abort(new Error('stopped'))
    })
    const incoming = new BulkReceiver(map, this.#options.groupBlocks, this.#components.onHeads)
    this.#incoming = incoming
    this.#sending = stream
    try {
      await stream.write(encodeSyncRequest(summary))
      await stream.closeWrite()
      const source = timed(stream, this.#options.answerTimeout + Math.floor(map.blocks * comparisonTime), clock)
      for await (const body of framesOf(source, maxSyncResponse)) {
        this.#received += body.length
        const response = decodeSyncResponse(body)
        if (response.kind === 'refusal') return undefined
        if (!this.#components.isTrusted(peer)) throw new Error('the peer is no longer trusted')
        if (response.kind !== 'end') await incoming.take(response)
        else return await incoming.end()
      }
      throw new Error('the stream ended before the sync was complete')
    } catch (error) {
      await incoming.settle(error)
      throw error
    } finally {
      this.#sending = undefined
      unsubscribe()
      stream.abort(new Error('done'))
    }
  }
}

/**
 * Yields a stream's chunks, and aborts the stream if it is too slow. The stream may keep the reader waiting for
 * `idleTimeout` ms, and earns time back with every chunk that arrives. Chunks count rather than frames, because one
 * large frame may take longer than the timeout.
 */
async function* timed (stream: ByteStream, idleTimeout: number, clock: Clock): AsyncGenerator<Uint8Array> {
  const tooSlow = new Error('the remote peer is sending too slowly')
  const iterator = stream.source[Symbol.asyncIterator]()
  let left = idleTimeout
  while (true) {
    const start = clock.now()
    const stop = startTimer(clock, left, () => {
      stream.abort(tooSlow)
    })
    const next = await iterator.next().finally(stop)
    if (next.done === true) return
    left = Math.min(idleTimeout, left - timeSince(clock, start) + next.value.length * 1000 / minRate)
    if (left <= 0) throw tooSlow
    yield next.value
  }
}
