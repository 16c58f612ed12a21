/** The core's interface to the private network: streams between authenticated peers, and pubsub. */
import type { PeerId, PublicKey } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Uint8ArrayList } from 'uint8arraylist'
import type { AbortOptions, Startable } from '../../base/component.ts'

/** The number of peers that a peer keeps track of. It is also the capacity of the member list. @internal */
export const maxPeers = 4096

export interface Bandwidth {
  readonly totalIn: bigint
  readonly totalOut: bigint
  readonly rateIn: number
  readonly rateOut: number
}

/** A bidirectional stream whose two directions can be closed independently. */
export interface ByteStream {
  readonly remotePeer: PeerId
  /** Incoming data. Ends when the remote peer closes its side, and throws on a reset. Can be iterated only once. */
  readonly source: AsyncIterable<Uint8Array>
  /** Writes bytes, waiting if there is backpressure. A Uint8ArrayList is written without being concatenated. */
  write: (bytes: Uint8Array | Uint8ArrayList, options?: AbortOptions) => Promise<void>
  closeWrite: (options?: AbortOptions) => Promise<void>
  /** Closes both directions immediately. The remote peer sees a reset. */
  abort: (reason: Error) => void
  /** Aborts when the stream is fully closed: reset by either side, or closed by both. */
  readonly closed: AbortSignal
  /**
   * True if a bandwidth limit applies to writes. The stream then has its own timeout for a stalled reader, so callers
   * need none.
   * @default false
   */
  readonly isPaced?: boolean | undefined
}

export interface PubSubMessage {
  /** The peer that signed the message, not the one that forwarded it. */
  readonly from: PeerId
  /** The neighbor from which the message arrived first, if it is known. @internal */
  readonly via?: PeerId | undefined
  readonly topic: string
  readonly data: Uint8Array
  /** The author's verified signature, with which the message can be passed on later. Optional. */
  readonly signed?:
    | { readonly sequenceNumber: bigint, readonly signature: Uint8Array, readonly key: PublicKey }
    | undefined
}

/** Describes the size of the cluster, and the role of the local peer in a large one. @internal */
export interface NetworkScale {
  /** The number of online peers. */
  readonly size: number
  readonly isLarge: boolean
  /** True if the local peer accepts a connection from every member. */
  readonly isHub: boolean
  /** The hubs to which the local peer stays connected. */
  readonly mainHubs: readonly PeerId[]
  /** Returns true if a peer is known to be a browser tab. */
  isTab?: (peer: PeerId) => boolean
  /** Returns true unless a peer's ping has shown that it runs pinswarm. */
  mayBeGo?: (peer: PeerId) => boolean
}

/** The name of a metric, and the time in ms until it expires. @internal */
export interface MetricLife {
  readonly name: string
  readonly life: number
}

/** @internal */
export interface LeafOptions {
  /** Returns true for a neighbor that is a tab. A leaf forwards only to tabs, and prefers to subscribe elsewhere. */
  readonly isTab: (peer: PeerId) => boolean
}

/** @internal */
export interface Leaf {
  /** Stops or resumes receiving the topic's messages. Missed messages are not resent. Publishing works either way. */
  mute: (isMuted: boolean) => void
}

export interface PubSub {
  /**
   * Marks the topic of the metrics, which neighbors then stop sending more than once. `lifeOf` is called only with
   * messages that have passed validation, or that this peer publishes. @internal
   */
  carriesMetrics?: (topic: string, lifeOf: (data: Uint8Array) => MetricLife) => void
  /** Makes this peer receive the topic of the metrics from only one neighbor. Call it once, before the start. @internal */
  beLeaf?: (topic: string, options: LeafOptions) => Leaf
  /** Returns true if a neighbor forwards every message of the topic to this peer. @internal */
  isInMesh?: (topic: string) => boolean
  /** Every message reaches every peer, so publishers send fewer in a large cluster. @internal */
  readonly scale?: NetworkScale | undefined
  /**
   * Signs a message and sends it to the topic's peers. The local peer does not receive its own message. Succeeds even
   * if there are no subscribers.
   */
  publish: (topic: string, data: Uint8Array) => Promise<void>
  /**
   * Subscribes to a topic and returns a function that unsubscribes. If `validate` returns false, the message is neither
   * delivered nor forwarded.
   */
  subscribe: (
    topic: string,
    handler: (message: PubSubMessage) => void,
    validate?: (message: PubSubMessage) => boolean
  ) => () => void
}

export interface StreamHandlerOptions {
  /** Maximum number of inbound streams per connection. @default 1024 */
  maxInboundStreams?: number | undefined
}

export interface Transport extends Startable {
  readonly peerId: PeerId
  readonly pubsub: PubSub
  /** Returns this peer's announced addresses, each ending in /p2p/<id>. */
  addresses: () => readonly Multiaddr[]
  /** Returns the known addresses of the given peers, each ending in /p2p/<id>. */
  addressesOf: (peers: readonly PeerId[]) => Promise<readonly Multiaddr[]>
  connect: (target: PeerId | Multiaddr, options?: AbortOptions) => Promise<PeerId>
  /**
   * Returns the connected peers. A peer that has only a relayed connection is included only after the attempts to open
   * a better connection have failed.
   */
  connectedPeers: () => readonly PeerId[]
  onConnect: (listener: (peer: PeerId) => void) => () => void
  onDisconnect: (listener: (peer: PeerId) => void) => () => void
  /**
   * Calls the listener when a peer has identified itself, which shows that it has accepted the connection. If this
   * optional method is missing, every connection counts as accepted.
   */
  onIdentify?: (listener: (peer: PeerId) => void) => () => void
  /**
   * Opens a stream, dialing the peer if needed. Uses a limited (relayed) connection only if no direct one is possible.
   */
  openStream: (peer: PeerId, protocol: string, options?: AbortOptions) => Promise<ByteStream>
  handle: (protocol: string, handler: (stream: ByteStream) => void, options?: StreamHandlerOptions) => Promise<void>
  unhandle: (protocol: string) => Promise<void>
  /** Prevents a trusted peer's connection and addresses from being pruned. */
  protect: (peer: PeerId) => void
  /**
   * Adds penalty points to a peer for a protocol violation. A peer that collects 100 points in a short time is
   * disconnected and temporarily banned (see libp2p/peer-bans.ts).
   */
  penalize: (peer: PeerId, offence: string, points: number) => void
  /**
   * Returns the known peers that use a different cluster secret. Only peers that were configured or previously
   * connected are included. This method is optional.
   */
  refusals?: () => Promise<readonly PeerId[]>
  /**
   * Drops the addresses of a peer that was removed from the cluster, until that peer connects again. This method is
   * optional.
   */
  forget?: (peer: PeerId) => void
  /**
   * Closes the connections to the peers for which `isRefused` returns true, and from then on rejects their connections
   * and their pubsub messages. This method is optional.
   */
  refuse?: (isRefused: (peer: PeerId) => boolean) => void
  /**
   * Returns the time in ms since any data last arrived from a peer. Returns undefined if the peer is not connected, or
   * if its connection does not acknowledge data, so that a slow peer would seem silent. @internal
   */
  silenceOf?: (peer: PeerId) => number | undefined
  /** Closes all connections to a peer. @internal */
  disconnect?: (peer: PeerId) => Promise<void>
  /** Keeps a protected peer from being dialed again when its current connection closes. @internal */
  stopRedialing?: (peer: PeerId) => Promise<void>
  /** Makes the limits on connections and the size of the gossip mesh follow the size of the cluster. @internal */
  adaptTo?: (scale: NetworkScale) => void
  /** Returns traffic statistics by protocol, if the transport collects them. */
  bandwidth: () => ReadonlyMap<string, Bandwidth>
}

/** A known peer and its addresses, each ending in /p2p/<id>. */
export interface KnownPeer {
  readonly peer: PeerId
  readonly addresses: readonly Multiaddr[]
  /**
   * Whether the peer belongs to another cluster. This is assumed if it is known only from local discovery and uses a
   * different secret.
   * @default false
   */
  readonly isStranger?: boolean | undefined
}

/** Stores the addresses of peers, whether they are connected or not. */
export interface AddressBook {
  /** Stores addresses. Those without a peer ID are ignored. */
  remember: (addresses: readonly Multiaddr[]) => Promise<void>
  /** Returns all known peers except this one. */
  known: () => Promise<readonly KnownPeer[]>
}
