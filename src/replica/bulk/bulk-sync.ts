/**
 * Fetches the missing part of the DAG from another pinswarm member in one stream, instead of block by block
 * (sync-frames.ts, sync-incoming.ts). What was merged stays when the stream breaks, and the next member sends the rest.
 * Only trusted members are asked.
 */
import type { PeerId } from '@libp2p/interface'
import { alarm, onAbort, withTimeout } from '../../async/signals.ts'
import type { Clock, Logger } from '../../component.ts'
import { errorText, timeSince } from '../../component.ts'
import { framesOf } from '../../encoding/frames.ts'
import { DecodeError } from '../../errors.ts'
import type { ByteStream, Transport } from '../../transport/transport.ts'
import type { BlockMerger } from '../store/stored-replica.ts'
import { decodeSyncAnswer, encodeSyncRequest, maxSyncAnswer, syncProtocol } from './frames.ts'
import { Incoming } from './receiver.ts'
import { serveSync } from './server.ts'
import { summarize } from './summary.ts'

export type SyncStreams = Pick<
  Transport,
  'openStream' | 'handle' | 'unhandle' | 'connectedPeers' | 'onConnect' | 'onDisconnect' | 'penalize'
>

/** Times in ms. */
export interface BulkSyncOptions {
  /** Wait for the stream, for the plan, and between frames. @default 10_000 */
  readonly answerTimeout?: number | undefined
  /** How long a member that failed is left alone. @default 30_000 */
  readonly refusalTime?: number | undefined
  /** Blocks merged at once. @default 4000 */
  readonly groupBlocks?: number | undefined
}

export interface BulkSyncComponents {
  /** @default that of the pinset */
  readonly protocol?: string | undefined
  readonly replica: BlockMerger
  readonly streams: SyncStreams
  readonly isTrusted: (peer: PeerId) => boolean
  readonly clock: Clock
  readonly logger: Logger
}

/** Bytes a second. Received bytes give the member as much more time as sending them takes at this pace. */
const leastPace = 16 * 1024
/** Streams that are served at the same time. Further askers are refused, and ask another member. */
const maxServed = 16
const maxInboundStreams = 4
/** How often one member may ask within `time` ms. For each answer the places of all blocks are read. */
const maxAsked = { times: 12, time: 60_000 }

export class BulkSync {
  readonly #components: BulkSyncComponents
  readonly #protocol: string
  readonly #options: Required<{ [K in keyof BulkSyncOptions]: number }>
  /** Members that are not asked for `time` ms, beginning at `since`. */
  readonly #refused = new Map<string, { readonly since: number, readonly time: number }>()
  readonly #serving = new Map<ByteStream, Promise<void>>()
  /** How often each member has asked since `since`. */
  #askers = { since: -Infinity, times: new Map<string, number>() }
  /** Members asked in this run, and the stream of the one that sends. */
  readonly #asked = new Set<string>()
  #sending: ByteStream | undefined
  #stopped = new AbortController()
  #forget: ReadonlyArray<() => void> = []
  #incoming: Incoming | undefined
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

  /** Blocks that the running stream has promised and that are not merged yet. */
  get expected (): number {
    return this.#incoming?.expected ?? 0
  }

  /** Bytes of frames that came, of all members. */
  get received (): number {
    return this.#received
  }

  /** `onNear` is called for each member that connects from now on. */
  async start (onNear: (peer: PeerId) => void): Promise<void> {
    const { streams, replica, logger } = this.#components
    this.#stopped = new AbortController()
    this.#forget = [
      streams.onConnect((peer) => {
        this.forgive(peer)
        onNear(peer)
      }),
      streams.onDisconnect((peer) => {
        this.forgive(peer)
      })
    ]
    await streams.handle(this.#protocol, (stream) => {
      const busy = this.#asksTooOften(stream.remotePeer) || this.#serving.size >= maxServed
        || [...this.#serving.keys()].some(({ remotePeer }) => remotePeer.equals(stream.remotePeer))
      const serving = serveSync(stream, replica, logger, {
        patience: 3 * this.#options.answerTimeout,
        onBadRequest: (reason) => {
          streams.penalize(stream.remotePeer, reason, 10)
        }
      }, busy).finally(() => {
        this.#serving.delete(stream)
      })
      this.#serving.set(stream, serving)
    }, { maxInboundStreams })
  }

  async stop (): Promise<void> {
    const reason = new Error('stopped')
    this.#stopped.abort(reason)
    for (const forget of this.#forget) forget()
    await this.#components.streams.unhandle(this.#protocol)
    for (const stream of this.#serving.keys()) stream.abort(reason)
    await Promise.all(this.#serving.values())
    this.#refused.clear()
  }

  /** It may be asked again. */
  forgive (peer: PeerId): void {
    this.#refused.delete(peer.toString())
  }

  /** Members that can be asked now. Those in `first` come first. */
  candidates (first: readonly PeerId[] = []): readonly PeerId[] {
    const { streams, isTrusted } = this.#components
    const near = new Map(streams.connectedPeers().map((peer) => [peer.toString(), peer]))
    const names = [...new Set([...first.map(String).filter((name) => near.has(name)), ...near.keys()])]
    return names.flatMap((name) => near.get(name) ?? []).filter((peer) => isTrusted(peer) && !this.#isRefused(peer))
  }

  #refuse (peer: PeerId, time: number): void {
    this.#refused.set(peer.toString(), { since: this.#components.clock.now(), time })
  }

  #isRefused (peer: PeerId): boolean {
    const refusal = this.#refused.get(peer.toString())
    return refusal !== undefined && timeSince(this.#components.clock, refusal.since) < refusal.time
  }

  /** Switches from the sending member to another one, if there is one that was not asked yet. */
  skip (): void {
    if (this.#others([]).length > 0) this.#sending?.abort(new Error('others may be quicker'))
  }

  #others (first: readonly PeerId[]): readonly PeerId[] {
    return this.candidates(first).filter((candidate) => !this.#asked.has(candidate.toString()))
  }

  #asksTooOften (peer: PeerId): boolean {
    const { clock } = this.#components
    if (timeSince(clock, this.#askers.since) >= maxAsked.time) this.#askers = { since: clock.now(), times: new Map() }
    const times = (this.#askers.times.get(peer.toString()) ?? 0) + 1
    this.#askers.times.set(peer.toString(), times)
    if (times === 2 * maxAsked.times) this.#components.streams.penalize(peer, 'asks for the pinset again and again', 10)
    return times > maxAsked.times
  }

  /**
   * Asks one member after the other until one has sent all that it has. Resolves with false when none did. Never
   * rejects.
   */
  async run (first: readonly PeerId[]): Promise<boolean> {
    const { logger, streams } = this.#components
    this.#asked.clear()
    while (!this.#stopped.signal.aborted) {
      const [peer] = this.#others(first)
      if (peer === undefined) return false
      this.#asked.add(peer.toString())
      try {
        const merged = await this.#ask(peer)
        if (merged !== undefined) {
          logger[merged > 0 ? 'info' : 'debug']('synced with', peer, 'blocks', merged)
          return true
        }
        this.#refuse(peer, this.#options.answerTimeout)
      } catch (error) {
        if (this.#stopped.signal.aborted) return false
        const unknown = error instanceof Error && error.name === 'UnsupportedProtocolError'
        if (unknown) logger.debug('does not speak', this.#protocol, peer)
        else logger.warn('could not sync with', peer, errorText(error))
        if (error instanceof DecodeError) streams.penalize(peer, `bulk sync: ${error.message}`, 10)
        this.#refuse(peer, unknown ? Infinity : this.#options.refusalTime)
      } finally {
        this.#incoming = undefined
        this.#components.replica.expectFew()
      }
    }
    return false
  }

  /** Number of blocks received; undefined when the member refused. */
  async #ask (peer: PeerId): Promise<number | undefined> {
    const { replica, streams, clock } = this.#components
    const { signal } = this.#stopped
    const summary = await summarize(replica.order({ signal }), replica.blocks)
    const stream = await withTimeout(
      clock,
      this.#options.answerTimeout,
      { signal },
      async (options) => await streams.openStream(peer, this.#protocol, options)
    )
    const forget = onAbort(signal, () => {
      stream.abort(new Error('stopped'))
    })
    const incoming = new Incoming(replica, this.#options.groupBlocks)
    this.#incoming = incoming
    this.#sending = stream
    try {
      await stream.write(encodeSyncRequest(summary))
      await stream.closeWrite()
      const source = timed(stream, this.#options.answerTimeout, clock)
      for await (const body of framesOf(source, maxSyncAnswer)) {
        this.#received += body.length
        const answer = decodeSyncAnswer(body)
        if (answer.kind === 'refusal') return undefined
        if (answer.kind !== 'end') await incoming.take(answer)
        else return await incoming.end()
      }
      throw new Error('the stream was cut')
    } catch (error) {
      await incoming.settle(error)
      throw error
    } finally {
      this.#sending = undefined
      forget()
      stream.abort(new Error('done'))
    }
  }
}

/**
 * What comes on a stream, which is aborted when it is too slow. Waiting uses up the time that is left, and received
 * bytes add to it. These are not frames, because a large one may take longer than the whole time.
 */
async function* timed (stream: ByteStream, patience: number, clock: Clock): AsyncGenerator<Uint8Array> {
  const tooSlow = new Error('the member is too slow')
  const iterator = stream.source[Symbol.asyncIterator]()
  let left = patience
  while (true) {
    const start = clock.now()
    const stop = alarm(clock, left, () => {
      stream.abort(tooSlow)
    })
    const next = await iterator.next().finally(stop)
    if (next.done === true) return
    left = Math.min(patience, left - timeSince(clock, start) + next.value.length * 1000 / leastPace)
    if (left <= 0) throw tooSlow
    yield next.value
  }
}
