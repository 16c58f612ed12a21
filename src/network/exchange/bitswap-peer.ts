/** Sends bitswap messages to one peer. Wants are batched, and blocks are read only when they can be sent. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { TimeoutError, withTimeout } from '../../base/async/signals.ts'
import type { AbortOptions, Clock, Logger } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import type { LocalBlocks } from '../../model/blocks/block-exchange.ts'
import type { ResolveOptions } from '../../model/blocks/connector.ts'
import type { ByteStream, Transport } from '../transport/transport.ts'
import { frameMessage } from './bitswap-frames.ts'
import type { BitswapMessage, BitswapProtocol, BlockEntry, WantEntry } from './bitswap-message.ts'
import { bitswapProtocols, emptyMessage, encodeMessage, maxWants, prefixOf } from './bitswap-message.ts'

/** A message is sent once its blocks reach this many bytes. */
const messageSize = 1_048_576
/**
 * Maximum size in bytes of a block that is sent in full in response to a `have` want. For a larger block, only HAVE is
 * sent.
 */
const smallBlock = 1024
/** Maximum number of wants stored per peer. Further wants are dropped, and the peer has to resend them. */
const maxLedger = 4096
/** Timeout for opening a stream, in ms. A write gets the same timeout plus its expected transfer time. */
const sendTimeout = 10_000
/** Minimum assumed send rate, in bytes per ms. Same as in the Go implementation. */
const minSendRate = 12.5
/** An idle stream is closed after this time, in ms. */
const idleTime = 5000
/** More than this many messages within `burstTime` ms count as a burst. */
const burstMessages = 4
const burstTime = 10
/** Time in ms for which a message is delayed during a burst, so that more wants and responses can be added to it. */
const batchDelay = 3
/**
 * Messages are delayed so that more wants and responses can be batched into them. Once this many delays in a row have
 * added nothing, only one in `probeEvery` messages is delayed. Normal batching resumes when a delay adds something
 * again.
 */
const maxEmptyWaits = 3
const probeEvery = 32

const asError = (reason: unknown): Error => reason instanceof Error ? reason : new Error(errorText(reason))

export interface BitswapPeerComponents {
  readonly transport: Pick<Transport, 'openStream'>
  readonly blocks: LocalBlocks
  readonly log: Logger
  readonly clock: Clock
  readonly signal: AbortSignal
}

/** Tracks the wants exchanged with one peer, in both directions. */
export class BitswapPeer {
  readonly peerId: PeerId
  readonly #components: BitswapPeerComponents
  /** Unsent wants and cancels, keeping only the latest for each CID. */
  readonly #outgoing = new Map<string, WantEntry>()
  /** The peer's unfulfilled wants, kept because the block may arrive later. */
  readonly #ledger = new Map<string, WantEntry>()
  /** CIDs of the peer's wants that still need to be looked up in the blockstore. */
  readonly #due = new Set<string>()
  #protocol: BitswapProtocol | undefined
  #burst = { since: 0, messages: 0 }
  /** The number of messages sent during bursts since delaying a message last allowed more to be batched into it. */
  #emptyWaits = 0
  #stream: ByteStream | undefined
  #idleTimer: ReturnType<typeof setTimeout> | undefined
  #sending: Promise<void> | undefined
  #closed = false

  constructor (peerId: PeerId, components: BitswapPeerComponents) {
    this.peerId = peerId
    this.#components = components
  }

  /** Queues a want. Wants from the same event loop turn are sent in one message. */
  want (entry: WantEntry): void {
    this.#outgoing.set(entry.cid.toString(), entry)
    this.#wake()
  }

  /** Applies a wantlist received from the peer. */
  receive (wants: readonly WantEntry[], full: boolean): void {
    if (full) {
      this.#ledger.clear()
      this.#due.clear()
    }
    for (const entry of wants) {
      const key = entry.cid.toString()
      if (entry.want === 'cancel') {
        this.#ledger.delete(key)
        this.#due.delete(key)
      } else if (this.#ledger.size < maxLedger || this.#ledger.has(key)) {
        this.#ledger.set(key, entry)
        this.#due.add(key)
      }
    }
    if (this.#due.size > 0) this.#wake()
  }

  /** Called when a block may have been stored. If the peer wants that block, looks it up again. */
  offer (cid: CID): void {
    const key = cid.toString()
    if (!this.#ledger.has(key)) return
    this.#due.add(key)
    this.#wake()
  }

  /** Rechecks all of the peer's outstanding wants. */
  reconsider (): void {
    for (const key of this.#ledger.keys()) this.#due.add(key)
    if (this.#due.size > 0) this.#wake()
  }

  /** Clears all state and closes the stream after the peer disconnects. */
  close (): void {
    this.#closed = true
    this.#outgoing.clear()
    this.#ledger.clear()
    this.#due.clear()
    clearTimeout(this.#idleTimer)
    this.#closeStream()
  }

  async idle (): Promise<void> {
    await this.#sending
  }

  #wake (): void {
    if (this.#closed) return
    this.#sending ??= this.#send()
      .catch((error: unknown) => {
        this.#components.log.debug('failed to send a bitswap message to %s: %s', this.peerId, errorText(error))
      })
      .finally(() => {
        this.#sending = undefined
        if (this.#closed) this.close()
        if (this.#outgoing.size > 0 || this.#due.size > 0) this.#wake()
      })
  }

  async #send (): Promise<void> {
    clearTimeout(this.#idleTimer)
    // Yield so that other wants from this turn join the message.
    await Promise.resolve()
    try {
      while ((this.#outgoing.size > 0 || this.#due.size > 0) && !this.#closed) {
        await this.#pace()
        const message = await this.#compose()
        if (message !== emptyMessage) await this.#write(message)
      }
      this.#idleTimer = setTimeout(() => {
        this.#closeStream()
      }, idleTime)
    } catch (error) {
      // Drop the unsent wants and responses. This is safe, because both peers repeat their unfulfilled wants later.
      this.#outgoing.clear()
      this.#due.clear()
      this.#drop(error)
      throw error
    }
  }

  /**
   * Delays the next message during a burst, so that more wants and responses can be batched into it. Most delays are
   * skipped once waiting has stopped adding anything, as happens when a peer fetches a chain of blocks one at a time.
   */
  async #pace (): Promise<void> {
    const { clock, signal } = this.#components
    if (timeSince(clock, this.#burst.since) >= burstTime) this.#burst = { since: clock.now(), messages: 0 }
    if (this.#burst.messages++ < burstMessages) return
    if (this.#emptyWaits >= maxEmptyWaits && ++this.#emptyWaits % probeEvery !== 0) return
    const before = this.#outgoing.size + this.#due.size
    await clock.sleep(batchDelay, { signal })
    this.#emptyWaits = this.#outgoing.size + this.#due.size > before ? 0 : this.#emptyWaits + 1
  }

  /**
   * Writes a message on the open stream, if any. If that fails, retries on a new stream, because the remote peer may
   * have closed the old one.
   */
  async #write (message: BitswapMessage): Promise<void> {
    const used = this.#stream?.closed.aborted === false ? this.#stream : undefined
    try {
      await this.#writeOn(message, used)
    } catch (error) {
      if (
        used === undefined || this.#components.signal.aborted || error instanceof TimeoutError
      ) throw error
      this.#drop(error)
      await this.#writeOn(message)
    }
  }

  async #writeOn (message: BitswapMessage, used?: ByteStream): Promise<void> {
    const { clock } = this.#components
    const stream = this.#stream = used
      ?? await withTimeout(clock, sendTimeout, this.#components, async (options) => await this.#open(options))
    const bytes = frameMessage(encodeMessage(message, this.#protocol))
    if (stream.isPaced) return await stream.write(bytes, this.#components)
    await withTimeout(clock, sendTimeout + Math.ceil(bytes.length / minSendRate), this.#components, async (options) => {
      await stream.write(bytes, options)
    })
  }

  #closeStream (): void {
    const stream = this.#stream
    this.#stream = undefined
    if (stream === undefined) return
    void withTimeout(this.#components.clock, sendTimeout, {}, async (options) => {
      await stream.closeWrite(options)
    }).catch((error: unknown) => {
      stream.abort(asError(error))
    })
  }

  #drop (reason: unknown): void {
    this.#stream?.abort(asError(reason))
    this.#stream = undefined
  }

  async #compose (): Promise<BitswapMessage> {
    const wants = [...this.#outgoing.values()].slice(0, maxWants)
    for (const { cid } of wants) this.#outgoing.delete(cid.toString())
    const blocks: BlockEntry[] = []
    const haves: CID[] = []
    const dontHaves: CID[] = []
    let size = 0
    for (const key of this.#due) {
      if (size >= messageSize || haves.length + dontHaves.length >= maxWants) break
      this.#due.delete(key)
      const wanted = this.#ledger.get(key)
      const options: ResolveOptions = { signal: this.#components.signal, isServed: wanted?.want === 'block' }
      const data = wanted && await this.#components.blocks.get(wanted.cid, options)
      // Read the want again, because the peer may have changed it from `have` to `block` during the blockstore lookup.
      // The response must match the new want, because kubo does not resend a want that has been answered.
      const entry = this.#ledger.get(key)
      if (entry === undefined) continue
      if (data === undefined) {
        if (entry.sendDontHave === true) dontHaves.push(entry.cid)
      } else if (entry.want === 'have' && data.byteLength > smallBlock) {
        haves.push(entry.cid)
        this.#ledger.delete(key)
      } else {
        blocks.push({ prefix: prefixOf(entry.cid), data })
        this.#ledger.delete(key)
        size += data.byteLength
      }
    }
    return wants.length + blocks.length + haves.length + dontHaves.length === 0
      ? emptyMessage
      : { wants, full: false, blocks, haves, dontHaves }
  }

  /** Opens a stream with the best protocol version that the peer supports, and remembers that version. */
  async #open (options: AbortOptions): Promise<ByteStream> {
    for (const protocol of this.#protocol === undefined ? bitswapProtocols : [this.#protocol]) {
      try {
        const stream = await this.#components.transport.openStream(this.peerId, protocol, options)
        this.#protocol = protocol
        return stream
      } catch (error) {
        if (!(error instanceof Error) || error.name !== 'UnsupportedProtocolError') throw error
      }
    }
    // Do not cache this failure, because a peer that is starting up may connect before it has registered its protocols.
    throw new Error(`${this.peerId.toString()} does not support bitswap`)
  }
}
