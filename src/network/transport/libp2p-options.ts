/**
 * Types for the components and options of a peer's libp2p node. This file must not import types from bundled libraries,
 * because it is part of the package's published type declarations.
 */
import type {
  MultiaddrConnection,
  MultiaddrResolveOptions,
  PeerDiscovery,
  PeerId,
  PrivateKey,
  Transport
} from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Datastore } from 'interface-datastore'
import type { Uint8ArrayList } from 'uint8arraylist'

/**
 * A factory function as exported by libp2p packages. The type uses method syntax because method parameters are
 * bivariant, which lets each factory declare only the components that it needs.
 */
export type Factory<Part> = { create(components: object): Part }['create']

export type Bytes = Uint8Array | Uint8ArrayList
export interface KeyPair {
  publicKey: Uint8Array
  privateKey: Uint8Array
}

/** The cipher, hash and key agreement functions that `noise({ crypto })` accepts. */
export interface NoiseCrypto {
  hashSHA256(data: Bytes): Uint8Array
  getHKDF(chainingKey: Uint8Array, input: Uint8Array): [Uint8Array, Uint8Array, Uint8Array]
  generateX25519KeyPair(): KeyPair
  generateX25519KeyPairFromSeed(seed: Uint8Array): KeyPair
  generateX25519SharedKey(privateKey: Bytes, publicKey: Bytes): Uint8Array
  chaCha20Poly1305Encrypt(plaintext: Bytes, nonce: Uint8Array, ad: Uint8Array, key: Uint8Array): Bytes
  chaCha20Poly1305Decrypt(
    ciphertext: Bytes,
    nonce: Uint8Array,
    ad: Uint8Array,
    key: Uint8Array,
    joined?: Uint8Array
  ): Bytes
}

/** Gossipsub options, corresponding to `cluster.pubsub`. */
export interface PubSubOptions {
  /** Interval between heartbeats, in ms. @default 10_000 */
  readonly heartbeatInterval?: number | undefined
  /** Multiplier for the mesh size. Each topic aims for `6 * dFactor` peers in its mesh. @default 4 */
  readonly dFactor?: number | undefined
  /** Number of heartbeats for which messages stay cached. @default 6 */
  readonly historyLength?: number | undefined
  /** Number of recent heartbeats whose messages are advertised in gossip. @default 2 */
  readonly historyGossip?: number | undefined
  /** How long a message id is remembered, in ms. @default 1_800_000 */
  readonly seenTtl?: number | undefined
  /** Whether to publish to all of a topic's peers instead of only its mesh. @default false */
  readonly floodPublish?: boolean | undefined
  /**
   * Whether to suggest other peers to a peer that is removed from the mesh. Disabled in follower mode.
   * @default true
   */
  readonly peerExchange?: boolean | undefined
}

/** Handles the inbound connections that use an invitation key instead of the cluster secret. */
export interface InvitationListener {
  /** Returns the 32-byte keys that are currently accepted. */
  readonly keys: () => readonly Uint8Array[]
  /**
   * Serves a connection until it ends. The peer's main libp2p node never receives the connection. `remotePeer` is set
   * if the transport has already encrypted the connection.
   */
  readonly serve: (connection: MultiaddrConnection, key: Uint8Array, remotePeer?: PeerId) => Promise<void>
}

/** Platform-specific libp2p components. */
export interface Libp2pComponents {
  readonly privateKey: PrivateKey
  /** Transports such as TCP and WebSocket. The relay client is added automatically. */
  readonly transports: Array<Factory<Transport>>
  /** Peer discovery mechanisms such as mDNS. Every discovered peer is dialed. */
  readonly peerDiscovery?: Array<Factory<PeerDiscovery>> | undefined
  /** Additional libp2p services, such as the DHT, the relay server and port mapping. */
  readonly services?: Record<string, Factory<unknown>> | undefined
  /** DNS resolver for multiaddrs. @default libp2p uses the system's DNS, or public resolvers in browsers */
  readonly dns?: MultiaddrResolveOptions['dns'] | undefined
  /** @default the Noise library's built-in implementation is used */
  readonly noiseCrypto?: NoiseCrypto | undefined
  /** Stores known peers and DHT records. They are kept in memory if this is omitted. */
  readonly datastore?: Datastore | undefined
  /** Handles the connections that use an invitation key. @default no invitation key is accepted */
  readonly invitations?: InvitationListener | undefined
}

/** Private network options, named after the corresponding keys in the `cluster` configuration section. */
export interface Libp2pTransportOptions {
  /** Listen addresses. QUIC addresses are skipped because QUIC does not support private networks. */
  readonly listen: readonly Multiaddr[]
  /** Addresses to announce instead of the listen addresses. @default [] */
  readonly announce?: readonly Multiaddr[] | undefined
  /** Addresses never to announce: exact addresses, or ranges such as `/ip4/10.0.0.0/ipcidr/8`. @default [] */
  readonly noAnnounce?: readonly Multiaddr[] | undefined
  /** The cluster secret as 64 hex characters. An empty string lets any peer connect. */
  readonly secret: string
  /**
   * Older secrets that are still accepted, and tried when dialing, while the cluster switches to `secret`.
   * @default []
   */
  readonly previousSecrets?: readonly string[] | undefined
  /** Agent string reported to other peers. @default 'pinswarm' */
  readonly agentVersion?: string | undefined
  /** Number of connections above which trimming starts. @default 400 */
  readonly highWater?: number | undefined
  /** Number of connections that remain after trimming. @default 100 */
  readonly lowWater?: number | undefined
  /** Minimum age at which a connection may be trimmed, in ms. @default 120_000 */
  readonly gracePeriod?: number | undefined
  /** Dial timeout per address, in ms. Relayed addresses get at least 8000. @default 3000 */
  readonly dialTimeout?: number | undefined
  /**
   * While fewer than this many peers are connected, the peer dials the authors of the pubsub messages it receives.
   * Browser tabs use this to find each other.
   * @default 0
   */
  readonly seek?: number | undefined
  readonly pubsub?: PubSubOptions | undefined
  readonly streamLimits?: Partial<StreamLimits> | undefined
}

export interface StreamLimits {
  /** Maximum bytes buffered for one peer, in both directions. @default 67_108_864 */
  readonly bytesPerPeer: number
  /**
   * Maximum bytes buffered for all peers together. If it is exceeded, the peer with the most buffered bytes is
   * disconnected.
   * @default 268_435_456
   */
  readonly bytes: number
  /** Maximum number of streams opened by one peer. @default 2048 */
  readonly streamsPerPeer: number
  /** Maximum number of connections to one peer. If it is exceeded, the newest connections are closed. @default 8 */
  readonly connectionsPerPeer: number
}
