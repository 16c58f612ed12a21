/** Exchanges CRDT blocks between peers, including Go peers, over `/ipfs/bitswap` without content routing. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { onAbort } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Clock, ComponentLogger, Logger } from '../../base/component.ts'
import { errorText, systemClock } from '../../base/component.ts'
import { HeldBytes } from '../../base/encoding/receive-budget.ts'
import { DecodeError } from '../../base/errors.ts'
import type { BlockExchange, FetchOptions, LocalBlocks } from '../../model/blocks/block-exchange.ts'
import type { ByteStream, Transport } from '../transport/transport.ts'
import { readMessages } from './bitswap-frames.ts'
import { type BitswapMessage, bitswapProtocols, decodeMessage, hashBlock, maxMessageSize } from './bitswap-message.ts'
import { BitswapPeer } from './bitswap-peer.ts'
import { BitswapWants } from './bitswap-wants.ts'

export interface BitswapComponents {
  readonly transport: Pick<
    Transport,
    'openStream' | 'handle' | 'unhandle' | 'connectedPeers' | 'onConnect' | 'onDisconnect' | 'penalize'
  >
  readonly blocks: LocalBlocks
  /**
   * Returns true if the peer may receive the block. To a peer that is refused, the block appears to be missing.
   * @default all peers are served
   */
  readonly serves?: ((peer: PeerId, cid: CID) => boolean | Promise<boolean>) | undefined
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
  /** @default Math.random */
  readonly random?: (() => number) | undefined
}

export interface BitswapOptions {
  /** Maximum number of outstanding block requests per peer. @default 50 */
  readonly inFlight?: number | undefined
  /** How long to wait for a block before also requesting it from another peer, in ms. @default 1000 */
  readonly patience?: number | undefined
  /** Interval at which a missing block is requested from all peers again, in ms. @default 5000 */
  readonly retryInterval?: number | undefined
}

/** A BlockExchange that can be notified of new blocks. */
export interface BitswapExchange extends BlockExchange {
  /** Sends a newly stored block to the peers that requested it. */
  offer: (cid: CID) => void
  /** Rechecks a peer's unfulfilled wants. Call it when the result of `serves` changes for that peer. */
  reconsider: (peer: PeerId) => void
}

export const bitswapExchange = (components: BitswapComponents, options: BitswapOptions = {}): BitswapExchange =>
  new Bitswap(components, options)

/** Maximum number of inbound streams per connection and protocol version. */
const maxInboundStreams = 256
/** Limits on the bytes buffered for messages that are being received or processed. */
const heldLimits = { perPeer: 33_554_432, all: 134_217_728 }
/** Maximum number of unrequested blocks in one message before the stream is reset. */
const maxUnwanted = 256

class Bitswap implements BitswapExchange {
  readonly #transport: BitswapComponents['transport']
  readonly #blocks: LocalBlocks
  readonly #serves: NonNullable<BitswapComponents['serves']>
  readonly #log: Logger
  readonly #clock: Clock
  readonly #tasks = new TaskGroup()
  readonly #peers = new Map<string, BitswapPeer>()
  readonly #wants: BitswapWants
  readonly #held = new HeldBytes(heldLimits)
  #listening: ReadonlyArray<() => void> = []

  constructor (
    { transport, blocks, serves = () => true, logger, clock = systemClock, random = Math.random }: BitswapComponents,
    { inFlight = 50, patience = 1000, retryInterval = 5000 }: BitswapOptions
  ) {
    this.#transport = transport
    this.#blocks = blocks
    this.#serves = serves
    this.#log = logger.forComponent('bitswap')
    this.#clock = clock
    this.#wants = new BitswapWants({ inFlight, patience, retryInterval, clock, random, signal: this.#tasks.signal })
  }

  async start (): Promise<void> {
    this.#listening = [
      this.#transport.onConnect((peer) => {
        this.#wants.addPeer(this.#peer(peer))
      }),
      this.#transport.onDisconnect((peer) => {
        this.#forget(peer)
      })
    ]
    for (const peer of this.#transport.connectedPeers()) this.#wants.addPeer(this.#peer(peer))
    for (const protocol of bitswapProtocols) {
      await this.#transport.handle(protocol, (stream) => {
        this.#accept(stream)
      }, { maxInboundStreams })
    }
  }

  async stop (): Promise<void> {
    this.#tasks.abort(new Error('exchange stopped'))
    for (const unsubscribe of this.#listening) unsubscribe()
    for (const protocol of bitswapProtocols) await this.#transport.unhandle(protocol)
    this.#wants.stop()
    for (const peer of this.#peers.values()) peer.close()
    await Promise.all([...this.#peers.values()].map(async (peer) => {
      await peer.idle()
    }))
    await this.#tasks.idle()
    this.#peers.clear()
  }

  async fetch (cid: CID, options: FetchOptions = {}): Promise<Uint8Array> {
    return await this.#wants.fetch(cid, options)
  }

  offer (cid: CID): void {
    for (const peer of this.#peers.values()) peer.offer(cid)
  }

  reconsider (peer: PeerId): void {
    this.#peers.get(peer.toString())?.reconsider()
  }

  #peer (peerId: PeerId): BitswapPeer {
    const name = peerId.toString()
    const known = this.#peers.get(name)
    if (known !== undefined) return known
    const blocks: LocalBlocks = {
      get: async (cid, options) => await this.#serves(peerId, cid) ? await this.#blocks.get(cid, options) : undefined
    }
    const peer = new BitswapPeer(peerId, {
      transport: this.#transport,
      blocks,
      log: this.#log,
      clock: this.#clock,
      signal: this.#tasks.signal
    })
    this.#peers.set(name, peer)
    return peer
  }

  #forget (peerId: PeerId): void {
    this.#wants.removePeer(peerId)
    this.#peers.get(peerId.toString())?.close()
    this.#peers.delete(peerId.toString())
  }

  #accept (stream: ByteStream): void {
    const unsubscribe = onAbort(this.#tasks.signal, () => {
      stream.abort(new Error('exchange stopped'))
    })
    const reading = this.#read(stream)
      .catch((error: unknown) => {
        this.#log.debug('failed to read a bitswap message from %s: %s', stream.remotePeer, errorText(error))
        if (error instanceof DecodeError) this.#transport.penalize(stream.remotePeer, error.message, 10)
        stream.abort(error instanceof Error ? error : new Error(errorText(error)))
      })
      .finally(unsubscribe)
    void this.#tasks.track(reading)
  }

  async #read (stream: ByteStream): Promise<void> {
    // Close the write side of this inbound stream, because bitswap sends its responses on separate outbound streams.
    await stream.closeWrite()
    for await (const bytes of readMessages(stream.source, maxMessageSize, (bytes) => {
      this.#held.hold(stream.remotePeer, bytes)
    })) await this.#receive(stream.remotePeer, decodeMessage(bytes))
  }

  async #receive (from: PeerId, message: BitswapMessage): Promise<void> {
    let unwanted = 0
    for (const block of message.blocks) {
      const hash = await hashBlock(block)
      if ((hash === undefined || !this.#wants.deliver(from, hash, block.data)) && ++unwanted > maxUnwanted) {
        throw new DecodeError('too many unrequested blocks')
      }
    }
    this.#wants.inform(from, message.haves, message.dontHaves)
    // Ignore the wants if the peer has already disconnected, so that a late message does not recreate its state.
    if (message.wants.length > 0 || message.full) this.#peers.get(from.toString())?.receive(message.wants, message.full)
  }
}
