/** Requests blocks from one peer over one stream. Concurrent requests are batched, and responses arrive in order. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { Backoff } from '../../base/async/backoff.ts'
import { onAbort, withTimeout } from '../../base/async/signals.ts'
import { TokenBucket } from '../../base/async/token-bucket.ts'
import type { Clock } from '../../base/component.ts'
import { asError, timeSince } from '../../base/component.ts'
import { framesOf } from '../../base/encoding/frames.ts'
import type { FetchOptions } from '../../model/blocks/block-exchange.ts'
import { blockKey, matchesCid } from '../../model/blocks/block.ts'
import { BlockMismatchError } from '../../model/blocks/errors.ts'
import type { ByteStream, Transport } from '../transport/transport.ts'
import type { ContentResponse, Want } from './content-frames.ts'
import { contentProtocol, decodeResponse, encodeRequest, maxCids, maxResponseLength } from './content-frames.ts'

interface PendingRequest {
  readonly cid: CID
  readonly want: Want
  readonly result: PromiseWithResolvers<ContentResponse>
  readonly onBytes: FetchOptions['onBytes']
  abandoned: boolean
}

/**
 * The number of outstanding requests is chosen so that their blocks probably add up to `bytes`. Small blocks need many
 * requests to fill a link with a long round-trip time.
 */
const outstanding = { min: 32, max: 1024, bytes: 4_194_304 }
const minRequest = 8
/**
 * While responses are outstanding, new requests wait for others to share their frame: for `min` ms, or for `max` ms if
 * the peer has more than twice as many left to answer.
 */
const gatherTime = { min: 2, max: 50 }
/**
 * Interval in ms between progress reports to the waiting requests. A report calls each request's `onBytes` callback,
 * with true if the queue has advanced since the previous report.
 */
const reportInterval = 1000
/** Size in bytes of a response without a block. */
const presenceBytes = 5
/** Weight of the latest block in the moving averages. */
const weight = 1 / 8
/** Longest time that counts for one block, in ms. The limit bounds the effect of a jump of the clock. */
const maxBlockTime = 10_000
/** Rate limit for corrupt blocks received from the peer. If the peer exceeds it, all requests of the session fail. */
const damagedBlocks = { perSecond: 1 / 30, burst: 3 }
/** Maximum delay before requesting a corrupt block from this peer again, in ms. */
const maxBackoff = 600_000

/** Thrown when a peer has sent so many corrupt blocks that it should get no more requests for now. */
export class CorruptPeerError extends Error {
  override name = 'CorruptPeerError'
}

export interface SessionOptions {
  /** Maximum wait for the next bytes of a response, in ms. */
  readonly answerTimeout: number
  /** How long an unused stream stays open, in ms. */
  readonly idleTimeout: number
  /** Initial delay before requesting a corrupt block from this peer again, in ms. It doubles with each corrupt copy. */
  readonly refusalTime: number
}

export class ContentSession {
  readonly #transport: Transport
  readonly #peer: PeerId
  readonly #clock: Clock
  readonly #options: SessionOptions
  readonly #queue: PendingRequest[] = []
  readonly #outstanding: PendingRequest[] = []
  readonly #stopped = new AbortController()
  /** Retry delays for the blocks that arrived corrupt from this peer. */
  readonly #damaged: Backoff
  readonly #damageLimit: TokenBucket
  #stream: ByteStream | undefined
  #running: Promise<void> | undefined
  #sending = false
  /** Moving averages of the size of the blocks, in bytes, and of the time that each took, in ms. */
  #blockSize = 262_144
  #blockTime = 100
  /** When the oldest outstanding request became the oldest. */
  #waitingSince = 0
  #reportedAt = 0
  #timer: ReturnType<typeof setTimeout> | undefined
  #gathering: { readonly timer: ReturnType<typeof setTimeout>, readonly time: number } | undefined

  constructor (transport: Transport, peer: PeerId, clock: Clock, options: SessionOptions) {
    this.#transport = transport
    this.#peer = peer
    this.#clock = clock
    this.#options = options
    this.#damaged = new Backoff(clock, options.refusalTime, maxBackoff)
    this.#damageLimit = new TokenBucket(damagedBlocks, clock.now)
  }

  /** Number of queued and outstanding requests. */
  get load (): number {
    return this.#queue.length + this.#outstanding.length
  }

  /** The estimated time until a block that is requested now arrives, in ms. */
  get wait (): number {
    return (this.load + 1) * this.#blockTime
  }

  /**
   * Sends a request and returns the response. Rejects with BlockMismatchError if the block is corrupt, and with another
   * error if the peer is unreachable, closes the stream or sends too many corrupt blocks.
   */
  async request (
    cid: CID,
    want: Want,
    { signal, onBytes }: Pick<FetchOptions, 'signal' | 'onBytes'> = {}
  ): Promise<ContentResponse> {
    signal?.throwIfAborted()
    if (this.#damaged.isWaiting(blockKey(cid))) return { here: false }
    const request: PendingRequest = {
      cid,
      want,
      result: Promise.withResolvers<ContentResponse>(),
      onBytes,
      abandoned: false
    }
    const leave = onAbort(signal, (reason) => {
      request.abandoned = true
      request.result.reject(reason)
    })
    this.#queue.push(request)
    this.#running ??= this.#run()
    this.#sendSoon()
    try {
      return await request.result.promise
    } finally {
      leave()
    }
  }

  async stop (): Promise<void> {
    this.#stopped.abort(new Error('the content exchange has stopped'))
    this.#fail(new Error('the content exchange has stopped'))
    await this.#running
  }

  /** Opens a stream and reads responses until it ends. The next request opens a new stream. */
  async #run (): Promise<void> {
    let stream: ByteStream | undefined
    let reason = new Error('the remote peer closed the content stream')
    try {
      stream = await withTimeout(
        this.#clock,
        this.#options.answerTimeout,
        this.#stopped,
        async (options) => await this.#transport.openStream(this.#peer, contentProtocol, options)
      )
      this.#stream = stream
      this.#send()
      for await (const body of framesOf(this.#watched(stream.source), maxResponseLength)) await this.#take(body)
    } catch (error) {
      reason = asError(error)
    }
    // If this stream was already closed for being idle, leave the pending requests alone: they belong to the next
    // stream.
    if (this.#stream !== stream) return
    this.#running = undefined
    this.#fail(reason)
  }

  #fail (reason: Error): void {
    clearTimeout(this.#timer)
    clearTimeout(this.#gathering?.timer)
    this.#gathering = undefined
    this.#stream?.abort(reason)
    this.#stream = undefined
    for (const request of [...this.#outstanding.splice(0), ...this.#queue.splice(0)]) request.result.reject(reason)
  }

  #closeIdle (): void {
    const stream = this.#stream
    this.#stream = undefined
    this.#running = undefined
    stream?.abort(new Error('idle'))
  }

  /**
   * Yields the received chunks, and restarts the response timeout after each one. One timeout covers all pending
   * requests, because their responses arrive in order.
   */
  async *#watched (source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of source) {
      this.#watch()
      // A shorter chunk may carry no block data.
      if (chunk.length > presenceBytes * this.#outstanding.length) {
        // The requests of one batch of pins share their callback, and there can be a thousand of them.
        let last: PendingRequest['onBytes']
        for (const { onBytes } of this.#outstanding) if (onBytes !== last) (last = onBytes)?.()
        if (timeSince(this.#clock, this.#reportedAt) >= reportInterval) {
          for (const { onBytes } of [...this.#outstanding, ...this.#queue]) {
            onBytes?.(this.#waitingSince >= this.#reportedAt)
          }
          this.#reportedAt = this.#clock.now()
        }
      }
      yield chunk
    }
  }

  #watch (): void {
    clearTimeout(this.#timer)
    const idle = this.#outstanding.length === 0
    this.#timer = setTimeout(() => {
      if (idle) this.#closeIdle()
      else this.#stream?.abort(new Error(`no response within ${this.#options.answerTimeout} ms`))
    }, idle ? this.#options.idleTimeout : this.#options.answerTimeout)
  }

  async #take (body: Uint8Array): Promise<void> {
    const request = this.#outstanding.shift()
    if (request === undefined) throw new Error('received a response without a pending request')
    try {
      const response = decodeResponse(body)
      if (response.here && response.bytes !== undefined) {
        const time = Math.min(timeSince(this.#clock, this.#waitingSince), maxBlockTime)
        this.#blockSize += weight * (body.length - this.#blockSize)
        this.#blockTime += weight * (time - this.#blockTime)
      }
      this.#waitingSince = this.#clock.now()
      const isValid = !response.here || request.want === 'have'
        || (response.bytes !== undefined && await matchesCid(request.cid, response.bytes))
      if (isValid) request.result.resolve(response)
      else this.#refuse(request)
    } catch (error) {
      request.result.reject(error)
      throw error
    }
    if (this.#outstanding.length === 0) this.#watch()
    this.#sendSoon()
  }

  /**
   * Rejects the request whose block arrived corrupt. Other requests continue, because the peer's other blocks may be
   * intact.
   */
  #refuse ({ cid, result }: PendingRequest): void {
    this.#damaged.failed(blockKey(cid))
    if (!this.#damageLimit.take(1)) throw new CorruptPeerError('the peer sent too many corrupt blocks')
    result.reject(new BlockMismatchError(cid))
  }

  /**
   * Dequeues up to `limit` requests of the same kind (`block` or `have`). To avoid sending many small batches, it
   * returns nothing if the batch would have fewer than `minRequest` requests while others remain queued.
   */
  #pick (limit: number): PendingRequest[] {
    const picked: PendingRequest[] = []
    if (limit < Math.min(minRequest, this.#queue.length)) return picked
    for (let next = this.#queue[0]; next !== undefined && picked.length < limit; next = this.#queue[0]) {
      if (!next.abandoned && picked[0] !== undefined && picked[0].want !== next.want) break
      this.#queue.shift()
      if (!next.abandoned) picked.push(next)
    }
    return picked
  }

  #sendSoon (): void {
    if (this.#outstanding.length === 0) this.#send()
    else if (this.#queue.length > 0) {
      const time = this.#outstanding.length > 2 * this.#queue.length ? gatherTime.max : gatherTime.min
      if (this.#gathering !== undefined && this.#gathering.time <= time) return
      clearTimeout(this.#gathering?.timer)
      const timer = setTimeout(() => {
        this.#gathering = undefined
        this.#send()
      }, time)
      this.#gathering = { timer, time }
    }
  }

  /** Sends as many queued requests as the limits allow. */
  #send (): void {
    const stream = this.#stream
    if (stream === undefined || this.#sending) return
    const limit = Math.min(outstanding.max, Math.max(outstanding.min, Math.floor(outstanding.bytes / this.#blockSize)))
    const requests = this.#pick(Math.min(maxCids, limit - this.#outstanding.length))
    if (requests.length === 0) return
    if (this.#outstanding.length === 0) this.#waitingSince = this.#clock.now()
    this.#outstanding.push(...requests)
    this.#watch()
    this.#sending = true
    stream.write(encodeRequest({ want: requests[0]?.want ?? 'block', cids: requests.map(({ cid }) => cid) })).then(
      () => {
        this.#sending = false
        this.#sendSoon()
      },
      (error: unknown) => {
        this.#sending = false
        stream.abort(asError(error))
      }
    )
  }
}
