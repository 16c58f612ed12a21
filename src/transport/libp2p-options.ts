/**
 * The parts and settings of a member's libp2p node. The package's declarations import this file, so it must not refer
 * to a bundled library.
 */
import type { MultiaddrResolveOptions, PeerDiscovery, PrivateKey, Transport } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Datastore } from 'interface-datastore'
import type { Uint8ArrayList } from 'uint8arraylist'

/**
 * A factory as libp2p packages export it. It has the type of a method, so that each factory may name the components
 * that it needs.
 */
type Factory<Part> = { create(components: object): Part }['create']

type Bytes = Uint8Array | Uint8ArrayList
interface KeyPair {
  publicKey: Uint8Array
  privateKey: Uint8Array
}

/** Ciphers, hash and key agreement of noise, as `noise({ crypto })` takes them. */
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

/** `cluster.pubsub`. */
export interface PubSubOptions {
  /** In ms. @default 10_000 */
  readonly heartbeatInterval?: number | undefined
  /** Times 6 is the number of mesh peers that each topic aims at. @default 4 */
  readonly dFactor?: number | undefined
  /** Heartbeats for which messages are kept. @default 6 */
  readonly historyLength?: number | undefined
  /** Heartbeats whose messages are gossiped about. @default 2 */
  readonly historyGossip?: number | undefined
  /** How long a message id is remembered, in ms. @default 1_800_000 */
  readonly seenTtl?: number | undefined
  /** Send own messages to all peers of a topic instead of its mesh. @default false */
  readonly floodPublish?: boolean | undefined
  /** Tell pruned peers of other peers; off in follower mode. @default true */
  readonly peerExchange?: boolean | undefined
}

/** What the platform brings. */
export interface Libp2pComponents {
  readonly privateKey: PrivateKey
  /** TCP, WebSocket…; the relay client is added here. */
  readonly transports: Array<Factory<Transport>>
  /** Finds members without being told of them (mDNS); whoever is found is dialled. */
  readonly peerDiscovery?: Array<Factory<PeerDiscovery>> | undefined
  /** More services: the DHT, relaying, port mapping… */
  readonly services?: Record<string, Factory<unknown>> | undefined
  /**
   * Resolves names that stand for addresses.
   * @default the library's own: the system's DNS, and public resolvers in browsers
   */
  readonly dns?: MultiaddrResolveOptions['dns'] | undefined
  /** @default the library's own */
  readonly noiseCrypto?: NoiseCrypto | undefined
  /** Keeps known peers and DHT records; in memory when absent. */
  readonly datastore?: Datastore | undefined
}

/** Settings of the private network, named after their keys in `cluster`. */
export interface Libp2pTransportOptions {
  /** QUIC addresses are skipped: QUIC carries no private network. */
  readonly listen: readonly Multiaddr[]
  /** Announced instead of what is listened on. @default [] */
  readonly announce?: readonly Multiaddr[] | undefined
  /** Never announced: exact addresses, or ranges such as `/ip4/10.0.0.0/ipcidr/8`. @default [] */
  readonly noAnnounce?: readonly Multiaddr[] | undefined
  /** 64 hex characters, or the empty string for an open swarm. */
  readonly secret: string
  /** Secrets by which others are let in and reached, too, while the cluster changes to the one above. @default [] */
  readonly previousSecrets?: readonly string[] | undefined
  /** How this program calls itself to other peers. @default 'pinswarm' */
  readonly agentVersion?: string | undefined
  /** Connections at which trimming begins. @default 400 */
  readonly highWater?: number | undefined
  /** Connections that trimming leaves. @default 100 */
  readonly lowWater?: number | undefined
  /** Age in ms up to which a connection is not trimmed. @default 120_000 */
  readonly gracePeriod?: number | undefined
  /** For one address, in ms. One behind a relay has at least 8000. @default 3000 */
  readonly dialTimeout?: number | undefined
  /** Connections up to which members are connected to that are only heard of; a tab's way to other tabs. @default 0 */
  readonly seek?: number | undefined
  readonly pubsub?: PubSubOptions | undefined
  readonly streamLimits?: Partial<StreamLimits> | undefined
}

export interface StreamLimits {
  /** Bytes of one peer, both ways. @default 67_108_864 */
  readonly bytesPerPeer: number
  /** Bytes of all peers; the one with most of them goes. @default 268_435_456 */
  readonly bytes: number
  /** Streams that one peer opened. @default 2048 */
  readonly streamsPerPeer: number
  /** Connections to one peer; the newest go. @default 8 */
  readonly connectionsPerPeer: number
}
