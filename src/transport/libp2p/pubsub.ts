/** Gossipsub as every member runs it, and as the core sees it. */
import type { GossipSub, GossipsubOpts, Message, SignedMessage, SubscriptionChangeData } from '@libp2p/gossipsub'
import { StrictSign, TopicValidatorResult } from '@libp2p/gossipsub'
import type { Connection, PeerId } from '@libp2p/interface'
import type { Clock, Logger } from '../../component.ts'
import { errorText } from '../../component.ts'
import type { PubSubOptions } from '../libp2p-options.ts'
import { needMembers } from '../private-members.ts'
import type { PubSub, PubSubMessage } from '../transport.ts'
import { messageId, prefixLength } from './message-id.ts'
import { GossipGuard } from './patches/gossip-guard.ts'

/** Most bytes of one pubsub frame, as in Go. */
const maxFrame = 1_048_576
/** Below any score a member can get: Go does not score at all. */
const never = -Number.MAX_SAFE_INTEGER

export function gossipOptions (options: PubSubOptions = {}): Partial<GossipsubOpts> {
  const {
    heartbeatInterval = 10_000,
    dFactor = 4,
    historyLength = 6,
    historyGossip = 2,
    seenTtl = 1_800_000,
    floodPublish = false,
    peerExchange = true
  } = options
  return {
    globalSignaturePolicy: StrictSign,
    msgIdFn: (message: Message) => {
      if (message.type !== 'signed') throw new Error('unsigned message')
      return messageId(message.from, message.sequenceNumber)
    },
    // The same ID before the signature is checked. Most messages are copies of what another neighbour has brought.
    fastMsgIdFn: ({ from, seqno }) =>
      from === undefined || seqno === undefined
        ? ''
        : String.fromCharCode(...from.subarray(0, prefixLength), ...seqno.subarray(0, 9)),
    emitSelf: false,
    allowPublishToZeroTopicPeers: true,
    fallbackToFloodsub: true,
    floodPublish,
    doPX: peerExchange,
    heartbeatInterval,
    mcacheLength: historyLength,
    mcacheGossip: historyGossip,
    seenTTL: seenTtl,
    // A peer that restarts must not be refused by the meshes that it just left. Go would keep it out for a minute, and
    // it would hear nobody's pings.
    unsubcribeBackoff: 1_000,
    D: 6 * dFactor,
    Dlo: 5 * dFactor,
    Dhi: 12 * dFactor,
    Dscore: 4 * dFactor,
    Dout: 2 * dFactor,
    Dlazy: 6 * dFactor,
    maxInboundDataLength: maxFrame,
    // A neighbour's messages are dealt with one after the other (gossip-guard.ts).
    awaitRpcHandler: true,
    awaitRpcMessageHandler: true,
    maxTopicBytesPerPeer: 131_072,
    maxInboundStreams: 16,
    maxOutboundStreams: 64,
    gossipsubIWantFollowupMs: 3 * heartbeatInterval,
    // Nobody is scored; those who leave need not be remembered.
    scoreParams: { retainScore: 1, IPColocationFactorWeight: 0, behaviourPenaltyWeight: 0, appSpecificWeight: 0 },
    scoreThresholds: {
      gossipThreshold: never,
      publishThreshold: never,
      graylistThreshold: never,
      acceptPXThreshold: 0,
      opportunisticGraftThreshold: 0
    }
  }
}

interface Subscription {
  readonly handler: (message: PubSubMessage) => void
  readonly validate: ((message: PubSubMessage) => boolean) | undefined
}

/** What the transport says of members that gossip. */
export interface GossipPolicy {
  /** Told who published what was delivered. */
  readonly heard: (author: PeerId) => void
  readonly isRefused: (author: PeerId) => boolean
  readonly penalize: (peer: PeerId, offence: string, points: number) => void
  readonly clock: Clock
  /** Told whenever something comes. */
  readonly onBytes: () => void
  /** A connection to each neighbour. */
  readonly neighbours: () => readonly Connection[]
}

interface Internals {
  readonly streamsOutbound: ReadonlyMap<string, unknown>
  /** Does nothing for who has not said what he speaks. Never rejects. */
  createOutboundStream: (peer: PeerId, connection: Connection) => Promise<void>
}

/** What is used of them to speak to a neighbour again. */
export const speakingMembers = ['streamsOutbound', 'createOutboundStream'] as const

const plain = ({ from, topic, data }: SignedMessage): PubSubMessage => ({ from, topic, data })

/** Several subscribers may share a topic. A message passes if no subscriber's check refuses it. */
export class GossipPubSub implements PubSub {
  readonly #gossip: GossipSub
  readonly #log: Logger
  readonly #subscriptions = new Map<string, Set<Subscription>>()
  readonly #policy: Pick<GossipPolicy, 'isRefused'>
  readonly #guard: GossipGuard
  /** Neighbours to whom a stream is being opened anew. */
  readonly #opening = new Set<string>()
  #running = false

  constructor (
    gossip: GossipSub,
    log: Logger,
    { heard, isRefused, penalize, clock, onBytes, neighbours }: GossipPolicy
  ) {
    needMembers('@libp2p/gossipsub', gossip, speakingMembers)
    this.#gossip = gossip
    this.#log = log
    this.#policy = { isRefused }
    this.#guard = new GossipGuard(gossip, {
      clock,
      log,
      penalize,
      onBytes,
      isSubscribed: (topic) => this.#subscriptions.has(topic)
    })
    gossip.addEventListener('message', ({ detail }) => {
      if (detail.type !== 'signed') return
      heard(detail.from)
      this.#deliver(plain(detail))
    })
    gossip.addEventListener('gossipsub:heartbeat', () => {
      for (const connection of neighbours()) void this.#speakTo(connection)
    })
  }

  /**
   * The library opens one stream to a neighbour for all connections. If it ends with one of them, the neighbour would
   * hear nothing any more.
   */
  async #speakTo (connection: Connection): Promise<void> {
    const { remotePeer } = connection
    const inner = this.#gossip as unknown as Internals
    const name = remotePeer.toString()
    if (inner.streamsOutbound.has(name) || this.#opening.has(name)) return
    this.#opening.add(name)
    await inner.createOutboundStream(remotePeer, connection)
    this.#opening.delete(name)
  }

  start (): void {
    this.#running = true
    for (const topic of this.#subscriptions.keys()) this.#gossip.subscribe(topic)
  }

  stop (): void {
    this.#running = false
    this.#guard.stop()
  }

  async publish (topic: string, data: Uint8Array): Promise<void> {
    await this.#gossip.publish(topic, data)
  }

  subscribe (topic: string, handler: Subscription['handler'], validate?: Subscription['validate']): () => void {
    const subscription = { handler, validate }
    const subscriptions = this.#subscriptions.get(topic) ?? new Set<Subscription>()
    subscriptions.add(subscription)
    if (!this.#subscriptions.has(topic)) {
      this.#subscriptions.set(topic, subscriptions)
      this.#gossip.topicValidators.set(topic, (_, message) => this.#check(message))
      if (this.#running) this.#gossip.subscribe(topic)
    }
    return () => {
      subscriptions.delete(subscription)
      if (subscriptions.size > 0 || this.#subscriptions.get(topic) !== subscriptions) return
      this.#subscriptions.delete(topic)
      this.#gossip.topicValidators.delete(topic)
      if (this.#running) this.#gossip.unsubscribe(topic)
    }
  }

  /** Tells of each neighbour that subscribes to the topic, and at once of those that have. Returns the way to stop. */
  onHearer (topic: string, listener: (peer: PeerId) => void): () => void {
    const onChange = ({ detail: { peerId, subscriptions } }: CustomEvent<SubscriptionChangeData>): void => {
      if (subscriptions.some((change) => change.subscribe && change.topic === topic) && this.#guard.mayCome(peerId)) {
        listener(peerId)
      }
    }
    this.#gossip.addEventListener('subscription-change', onChange)
    for (const peer of this.#gossip.getSubscribers(topic)) listener(peer)
    return () => {
      this.#gossip.removeEventListener('subscription-change', onChange)
    }
  }

  #check (message: Message): TopicValidatorResult {
    if (message.type !== 'signed') return TopicValidatorResult.Reject
    // The author may be refused here only, or publish too much for us only. So the neighbour that brings it is not to
    // blame.
    if (this.#policy.isRefused(message.from) || !this.#guard.allows(message.from)) return TopicValidatorResult.Ignore
    try {
      return [...this.#subscriptions.get(message.topic) ?? []].every(({ validate }) =>
          validate?.(plain(message)) !== false
        )
        ? TopicValidatorResult.Accept
        : TopicValidatorResult.Reject
    } catch (error) {
      this.#log.debug('check of a message of %s failed: %s', message.topic, errorText(error))
      return TopicValidatorResult.Reject
    }
  }

  #deliver (message: PubSubMessage): void {
    for (const { handler } of this.#subscriptions.get(message.topic) ?? []) {
      try {
        handler(message)
      } catch (error) {
        this.#log.error('handler of a message of %s failed: %s', message.topic, errorText(error))
      }
    }
  }
}
