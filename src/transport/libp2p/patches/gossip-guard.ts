/**
 * Limits what members can make gossipsub do and remember. A neighbour that sends more has to wait, and an author that
 * publishes more is ignored.
 *
 * @libp2p/gossipsub 17 has no such limits, and reads ahead of its work without end. The methods and caches that are
 * replaced here are private to it, so a start checks that they are there.
 */
import type { GossipSub } from '@libp2p/gossipsub'
import type { PeerId, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { TokenBucket } from '../../../async/token-bucket.ts'
import { LruMap } from '../../../collections/bounded-map.ts'
import type { Clock, Logger } from '../../../component.ts'
import { peerKey } from '../../peer-key.ts'
import { needMembers } from '../../private-members.ts'
import { boundMessageCache, boundSeenCache, maxCopied, type MessageCache, type SeenCache } from './gossip-caches.ts'
import { type Frame, Intake } from './gossip-intake.ts'

export interface GossipGuardComponents {
  readonly clock: Clock
  readonly log: Logger
  readonly isSubscribed: (topic: string) => boolean
  readonly penalize: (peer: PeerId, offence: string, points: number) => void
  /** Told whenever something comes. */
  readonly onBytes?: (() => void) | undefined
}

/** From one neighbour, with the messages that it passes on. Beyond this it has to wait. */
const messagesOfNeighbour = { perSecond: 3000, atOnce: 10_000 }
const bytesOfNeighbour = { perSecond: 8_388_608, atOnce: 33_554_432 }
/** By one author, whoever brings them. Beyond this they are neither taken nor passed on. */
const messagesOfAuthor = { perSecond: 1000, atOnce: 20_000 }
/** Peers whose token buckets are remembered. */
const maxRemembered = 4096
/** Messages that are checked before others get their turn. */
const slice = 64
/** Peers that one neighbour may tell us of when it prunes us, a minute. */
const introductions = { perSecond: 1, atOnce: 16 }
/** How often a neighbour may subscribe to a topic and be greeted for it. */
const arrivals = { perSecond: 1 / 10, atOnce: 8 }
/** Bytes of messages that go together. Neighbours take no frame of more than 1 MiB. */
const bytesTogether = 1_000_000
/** What a message has beside its data, in bytes: topic, author, key, signature. */
const envelope = 512

interface Rpc {
  readonly messages: readonly { readonly topic: string, readonly data?: Uint8Array | undefined }[]
  readonly control?: { readonly prune?: ReadonlyArray<{ readonly peers?: readonly unknown[] }> } | undefined
}

interface Internals {
  createInboundStream: (peer: PeerId, stream: Stream) => void
  pipePeerReadStream: (peer: PeerId, source: AsyncIterable<Frame>) => Promise<void>
  handleReceivedRpc: (from: PeerId, rpc: Rpc) => Promise<void>
  /** False where there is no way to the neighbour. */
  sendRpc: (to: string, rpc: Rpc) => boolean
  readonly mcache: MessageCache
  readonly seenCache: SeenCache
  readonly fastMsgIdCache: SeenCache
  readonly score: { rejectInvalidMessage: (from: string, topic: string) => void }
}

/** What is replaced, and what the replacements use. */
export const guardedMembers = [
  'createInboundStream',
  'pipePeerReadStream',
  'handleReceivedRpc',
  'sendRpc',
  'mcache.msgs',
  'mcache.put',
  'mcache.shift',
  'seenCache.entries',
  'seenCache.put',
  'fastMsgIdCache.entries',
  'fastMsgIdCache.put',
  'score.rejectInvalidMessage'
] as const

interface Lane {
  readonly messages: TokenBucket
  readonly bytes: TokenBucket
  readonly introductions: TokenBucket
  readonly arrivals: TokenBucket
  busy: boolean
}

export class GossipGuard {
  readonly #components: GossipGuardComponents
  readonly #lanes = new LruMap<string, Lane>(maxRemembered)
  readonly #authors = new LruMap<string, TokenBucket>(maxRemembered)
  readonly #abort = new AbortController()

  constructor (gossip: GossipSub, components: GossipGuardComponents) {
    this.#components = components
    const inner = gossip as unknown as Internals
    needMembers('@libp2p/gossipsub', gossip, guardedMembers)
    boundMessageCache(inner.mcache)
    boundSeenCache(inner.seenCache)
    boundSeenCache(inner.fastMsgIdCache, maxCopied)
    this.#limitReading(inner)
    this.#limitWork(inner)
    limitFrames(inner)
    const reject = inner.score.rejectInvalidMessage.bind(inner.score)
    // Every member checks signatures before it passes a message on. So a neighbour that brings a false one has made it.
    inner.score.rejectInvalidMessage = (from, topic) => {
      components.penalize(peerIdFromString(from), 'messages that are not signed well', 2)
      reject(from, topic)
    }
  }

  /** Peers whose token buckets are remembered. */
  get size (): number {
    return Math.max(this.#lanes.size, this.#authors.size)
  }

  /** Whether one more message of this author is taken now. */
  allows (author: PeerId): boolean {
    return remembered(
      this.#authors,
      peerKey(author),
      () => new TokenBucket(messagesOfAuthor, this.#components.clock.now)
    )
      .take(1)
  }

  /** Whether this neighbour may be greeted once more for subscribing to the topic. */
  mayCome (peer: PeerId): boolean {
    return this.#lane(peer).arrivals.take(1)
  }

  /** Whoever waits for tokens is let go. */
  stop (): void {
    this.#abort.abort(new Error('the transport stops'))
  }

  #lane (peer: PeerId): Lane {
    const { clock: { now } } = this.#components
    return remembered(this.#lanes, peerKey(peer), () => ({
      messages: new TokenBucket(messagesOfNeighbour, now),
      bytes: new TokenBucket(bytesOfNeighbour, now),
      introductions: new TokenBucket(introductions, now),
      arrivals: new TokenBucket(arrivals, now),
      busy: false
    }))
  }

  /** Frames are taken off a stream only as fast as they are dealt with. */
  #limitReading (inner: Internals): void {
    const create = inner.createInboundStream.bind(inner)
    const read = inner.pipePeerReadStream.bind(inner)
    let intake: Intake | undefined
    inner.createInboundStream = (peer, stream) => {
      intake = new Intake(stream, this.#components.onBytes)
      create(peer, stream)
      intake = undefined
    }
    inner.pipePeerReadStream = async (peer, source) => {
      await read(
        peer,
        intake === undefined ? source : intake.frames(source, async (bytes) => {
          await this.#wait(this.#lane(peer).bytes, bytes)
        })
      )
    }
  }

  /**
   * Messages of topics that we do not use are dropped first, before they cost anything. The others are checked a few at
   * a time.
   */
  #limitWork (inner: Internals): void {
    const handle = inner.handleReceivedRpc.bind(inner)
    inner.handleReceivedRpc = async (from, { messages: all, control, ...others }) => {
      const lane = this.#lane(from)
      const messages = all.filter(({ topic }) => this.#components.isSubscribed(topic))
      if (messages.length < all.length) {
        this.#components.penalize(from, 'messages of topics that nobody here has subscribed to', 3)
      }
      await handle(from, { ...others, messages: [] })
      for (let at = 0; at < messages.length; at += slice) {
        const part = messages.slice(at, at + slice)
        await this.#wait(lane.messages, part.length)
        await handle(from, { messages: part })
        if (at + slice < messages.length) await this.#components.clock.sleep(0, { signal: this.#abort.signal })
      }
      if (control !== undefined) {
        const prune = (control.prune ?? []).map((entry) => ({
          ...entry,
          peers: lane.busy ? [] : entry.peers?.filter(() => lane.introductions.take(1)) ?? []
        }))
        this.#control(lane, () => handle(from, { messages: [], control: { ...control, prune } }))
      }
    }
  }

  /**
   * Dialling the peers that a neighbour names takes time, and its messages go on meanwhile. Until then it may name no
   * more.
   */
  #control (lane: Lane, work: () => Promise<void>): void {
    lane.busy = true
    void work().catch(() => {}).finally(() => {
      lane.busy = false
    })
  }

  async #wait (bucket: TokenBucket, amount: number): Promise<void> {
    const ms = bucket.spend(amount)
    if (ms > 0) await this.#components.clock.sleep(ms, { signal: this.#abort.signal })
  }
}

/** A neighbour that missed many messages asks for all of them at once. The library would send them in one frame. */
function limitFrames (inner: Internals): void {
  const send = inner.sendRpc.bind(inner)
  inner.sendRpc = (to, rpc) => {
    let [first, size] = [0, 0]
    for (const [index, { data }] of rpc.messages.entries()) {
      const more = (data?.byteLength ?? 0) + envelope
      if (index > first && size + more > bytesTogether) {
        send(to, { messages: rpc.messages.slice(first, index) })
        first = index
        size = 0
      }
      size += more
    }
    return send(to, first === 0 ? rpc : { ...rpc, messages: rpc.messages.slice(first) })
  }
}

/** The value of this name, which now was used last. */
function remembered<T> (map: LruMap<string, T>, name: string, create: () => T): T {
  const value = map.get(name) ?? create()
  map.set(name, value)
  return value
}
