/**
 * Implements the private network on libp2p 3, using relays and the platform's transports, such as TCP and WebSocket.
 */
import type { Connection, Libp2p, PeerDiscovery, PeerId, PeerInfo, Stream } from '@libp2p/interface'
import { KEEP_ALIVE } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import type { AbortOptions, Clock, ComponentLogger, Logger } from '../../../base/component.ts'
import { errorText, systemClock } from '../../../base/component.ts'
import { InvalidConfigError } from '../../../base/errors.ts'
import { peerOf, withPeer } from '../addresses.ts'
import { BandwidthCounter } from '../bandwidth.ts'
import { Connections } from '../connections.ts'
import { AutoDialer } from '../dial/auto-dial.ts'
import { Dialler } from '../dial/dialler.ts'
import { PeerExpiry } from '../dial/peer-expiry.ts'
import type { Libp2pComponents, Libp2pTransportOptions } from '../libp2p-options.ts'
import { SecretWatch } from '../pnet/wrong-secret.ts'
import { RetainedAddresses } from '../retained-addresses.ts'
import {
  type AddressBook,
  type ByteStream,
  type KnownPeer,
  maxPeers,
  type NetworkScale,
  type PubSub,
  type StreamHandlerOptions,
  type Transport
} from '../transport.ts'
import type { PeerNode } from './node.ts'
import { createNode, defaultHighWater, limitConnections } from './node.ts'
import { clearLeftoverTimers } from './patches/leftover-timers.ts'
import { supportManyConnections } from './patches/many-connections.ts'
import { silenceOf } from './patches/yamux-window.ts'
import { PeerBans } from './peer-bans.ts'
import { GossipPubSub } from './pubsub.ts'
import { StreamWatch } from './stream-limits.ts'
import type { StreamWrapper } from './stream.ts'
import { Libp2pByteStream } from './stream.ts'

export type { Libp2pComponents, Libp2pTransportOptions } from '../libp2p-options.ts'

/** A Transport that also keeps an address book. */
export interface Libp2pTransport extends Transport, AddressBook {
  /** The underlying node, for components that integrate with libp2p directly. */
  readonly node: Libp2p
  /**
   * Calls `listener` for each connected peer that subscribes to the topic: immediately for current subscribers, and
   * later for new ones. A peer may subscribe long after it connects. Returns a function that removes the listener.
   */
  onHearer: (topic: string, listener: (peer: PeerId) => void) => () => void
  /** Clears dial backoffs after a network change, so that unreachable peers can be retried immediately. */
  forgetPauses: () => void
}

export interface Libp2pTransportComponents extends Libp2pComponents {
  readonly logger: ComponentLogger
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

/** Creates the transport. Throws InvalidConfigError if the secret is malformed. */
export async function createLibp2pTransport (
  components: Libp2pTransportComponents,
  options: Libp2pTransportOptions
): Promise<Libp2pTransport> {
  const log = components.logger.forComponent('cluster')
  const clock = components.clock ?? systemClock
  const watch = new SecretWatch(clock, log)
  const bans = new PeerBans({ log })
  const discoveries: PeerDiscovery[] = []
  const peerDiscovery = components.peerDiscovery?.map((create) => (parts: Parameters<typeof create>[0]) => {
    const discovery = create(parts)
    discoveries.push(discovery)
    return discovery
  })
  const node = await createNode({ ...components, peerDiscovery }, options, { watch, bans })
  const transport = new NodeTransport(node, options, { watch, bans, discoveries, log, clock })
  if (options.secret === '') log.warn('cluster.secret is empty: anyone who can reach this peer can connect to it')
  return transport
}

interface NodeTransportComponents {
  readonly watch: SecretWatch
  readonly bans: PeerBans
  /**
   * The peer discovery services. The transport listens to them directly, because they emit an event every time they
   * find a peer, whereas the libp2p node reports each peer only once.
   */
  readonly discoveries: readonly PeerDiscovery[]
  readonly log: Logger
  readonly clock: Clock
}

/** Maximum number of addresses per peer that are stored in one update. */
const maxAddresses = 32

class NodeTransport implements Libp2pTransport {
  readonly node: Libp2p
  readonly #pubsub: GossipPubSub
  readonly #connections: Connections
  readonly #counters: BandwidthCounter
  readonly #watch: SecretWatch
  readonly #bans: PeerBans
  readonly #streams: StreamWatch
  readonly #wrapper: StreamWrapper | undefined
  readonly #log: Logger
  readonly #dialler: Dialler
  readonly #autoDialer: AutoDialer
  readonly #retained: RetainedAddresses
  readonly #expiry = new PeerExpiry()
  /**
   * The peers that have connected or were added explicitly. Peers that were only discovered on the local network are
   * not included.
   */
  readonly #named = new LruMap<string, true>(maxPeers)
  /**
   * Peers that were removed from the cluster. They are tracked because the DHT may put their addresses back into the
   * peer store.
   */
  readonly #forgotten = new LruMap<string, true>(1000)
  /** The connections on which the remote peer has responded to the identify protocol. */
  readonly #identified = new WeakSet<object>()
  readonly #tasks = new TaskGroup()
  readonly #options: Libp2pTransportOptions

  constructor (
    node: PeerNode,
    options: Libp2pTransportOptions,
    { watch, bans, discoveries, log, clock }: NodeTransportComponents
  ) {
    this.node = node
    this.#options = options
    this.#retained = new RetainedAddresses(node)
    this.#wrapper = node.services.dataConnections
    this.#log = log
    this.#watch = watch
    this.#bans = bans
    this.#counters = new BandwidthCounter(clock.now)
    const penalize = (peer: PeerId, offence: string, points: number): void => {
      bans.report(peer, offence, points)
    }
    const streams = new StreamWatch({ connections: () => node.getConnections(), penalize }, options.streamLimits)
    const connections = new Connections(node, {
      high: options.highWater ?? defaultHighWater,
      low: options.lowWater ?? 100,
      grace: options.gracePeriod ?? 120_000
    }, clock)
    const dialler = new Dialler({ node, connections, watch, clock, log }, options.dialTimeout ?? 3000)
    const autoDialer = new AutoDialer({
      self: node.peerId,
      connectedPeers: () => connections.peers(),
      connect: async (peer, abort) => await dialler.dial(peer, abort),
      clock,
      log
    }, options.seek ?? 0)
    this.#pubsub = new GossipPubSub(node.services.pubsub, log, {
      self: node.peerId,
      clock,
      penalize,
      isRefused: (peer) => bans.isRefused(peer),
      onBytes: () => {
        streams.touch()
      },
      neighbours: () => connections.peers().flatMap((peer) => connections.to(peer) ?? []),
      onAuthor: (peer) => {
        autoDialer.onAuthor(peer)
      }
    })
    this.#streams = streams
    this.#connections = connections
    this.#dialler = dialler
    this.#autoDialer = autoDialer
    supportManyConnections(node, () => this.#pubsub.scale?.isLarge === true)
    this.#listen(node, discoveries)
  }

  #listen (node: PeerNode, discoveries: readonly PeerDiscovery[]): void {
    this.#bans.onRefused((peer) => {
      for (const connection of node.getConnections(peer)) connection.abort(new Error('the remote peer is banned'))
    })
    for (const discovery of discoveries) {
      discovery.addEventListener('peer', ({ detail }) => {
        this.#dialDiscovered(detail)
      })
    }
    node.addEventListener('connection:open', ({ detail }) => {
      // Check again, because the peer may have been banned or excluded since the connection gater admitted it.
      this.#closeIfRefused(detail)
      this.#streams.touch()
    })
    node.services.pubsub.addEventListener('gossipsub:heartbeat', () => {
      this.#identify(node.services)
      this.#adapt()
    })
    this.#connections.listen('connect', (peer) => {
      const connection = this.#connections.to(peer)
      if (connection !== undefined) this.#watch.forget(connection.remoteAddr)
      this.#named.set(peer.toString(), true)
      this.#forgotten.delete(peer.toString())
      if (this.#connections.isProtected(peer)) {
        void this.#tasks.track(this.#tag(peer, this.#identified.has(connection ?? {})))
      }
    })
    // Enable automatic redialing only after the remote peer has responded to identify. A dial to a peer that refuses
    // this one succeeds before the connection is closed, so libp2p would otherwise redial it in a tight loop.
    node.addEventListener('peer:identify', ({ detail: { peerId, connection } }) => {
      this.#identified.add(connection)
      if (this.#connections.isProtected(peerId)) void this.#tasks.track(this.#tag(peerId))
    })
  }

  get peerId (): PeerId {
    return this.node.peerId
  }

  get pubsub (): PubSub {
    return this.#pubsub
  }

  async start (): Promise<void> {
    try {
      await this.node.start()
    } catch (error) {
      throw listenFailure(error)
    }
    this.#pubsub.start()
  }

  async stop (): Promise<void> {
    this.#pubsub.stop()
    await Promise.all([this.#autoDialer.stop(), this.#dialler.stop()])
    await this.node.stop()
    await this.#tasks.idle()
    clearLeftoverTimers(this.node)
  }

  addresses (): readonly Multiaddr[] {
    return this.node.getMultiaddrs().map((address) => withPeer(address, this.peerId))
  }

  async addressesOf (peers: readonly PeerId[]): Promise<readonly Multiaddr[]> {
    const found = await Promise.all(peers.map(async (peer) => await this.#dialler.addressBook(peer)))
    return found.flat()
  }

  async remember (addresses: readonly Multiaddr[]): Promise<void> {
    for (const address of addresses) {
      const peer = peerOf(address)
      if (peer === undefined || peer.equals(this.peerId)) continue
      this.#named.set(peer.toString(), true)
      this.#retained.add(peer, [address])
    }
    await this.#store(addresses)
  }

  async #store (addresses: readonly Multiaddr[]): Promise<void> {
    const byPeer = Map.groupBy(addresses, (address) => peerOf(address)?.toString() ?? '')
    for (const multiaddrs of byPeer.values()) {
      const peer = multiaddrs[0] === undefined ? undefined : peerOf(multiaddrs[0])
      if (peer !== undefined && !peer.equals(this.peerId)) {
        await this.node.peerStore.merge(peer, { multiaddrs: multiaddrs.slice(0, maxAddresses) })
      }
    }
  }

  async known (): Promise<readonly KnownPeer[]> {
    const { peerStore } = this.node
    const peers = (await peerStore.all()).filter(({ id }) => !id.equals(this.peerId))
    const absent = this.#expiry.expired(peers.map(({ id }) => id), this.#connections.peers())
    const stale = new Set([...absent, ...this.#forgotten.keys()])
    await Promise.all(peers.map(async ({ id }) => {
      if (!stale.has(id.toString())) return
      this.#retained.delete(id)
      await peerStore.delete(id)
    }))
    return peers
      .filter(({ id }) => !stale.has(id.toString()))
      .map(({ id, addresses }) => ({
        peer: id,
        addresses: addresses.map(({ multiaddr }) => withPeer(multiaddr, id)),
        ...!this.#named.has(id.toString()) && addresses.some(({ multiaddr }) => this.#watch.isRefused(multiaddr))
          ? { isStranger: true }
          : {}
      }))
  }

  forget (peer: PeerId): void {
    if (this.#connections.to(peer) === undefined) this.#forgotten.set(peer.toString(), true)
  }

  refuse (isRefused: (peer: PeerId) => boolean): void {
    this.#bans.isExcluded = isRefused
    for (const connection of this.node.getConnections()) this.#closeIfRefused(connection)
  }

  #closeIfRefused (connection: Connection): void {
    if (this.#bans.isRefused(connection.remotePeer)) connection.abort(new Error('the remote peer is refused'))
  }

  async refusals (): Promise<readonly PeerId[]> {
    const known = await this.known()
    return known.filter(({ peer, addresses, isStranger }) =>
      isStranger !== true && this.#connections.to(peer) === undefined
      && addresses.some((address) => this.#watch.isRefused(address))
    ).map(({ peer }) => peer)
  }

  async connect (target: PeerId | Multiaddr, options?: AbortOptions): Promise<PeerId> {
    const { remotePeer } = await this.#dialler.dial(target, options)
    return remotePeer
  }

  connectedPeers (): readonly PeerId[] {
    return this.#connections.peers()
  }

  onConnect (listener: (peer: PeerId) => void): () => void {
    return this.#connections.listen('connect', listener)
  }

  onDisconnect (listener: (peer: PeerId) => void): () => void {
    return this.#connections.listen('disconnect', listener)
  }

  onIdentify (listener: (peer: PeerId) => void): () => void {
    const notify = ({ detail }: CustomEvent<{ readonly peerId: PeerId }>): void => listener(detail.peerId)
    this.node.addEventListener('peer:identify', notify)
    return () => this.node.removeEventListener('peer:identify', notify)
  }

  onHearer (topic: string, listener: (peer: PeerId) => void): () => void {
    return this.#pubsub.onHearer(topic, listener)
  }

  async openStream (peer: PeerId, protocol: string, { signal }: AbortOptions = {}): Promise<ByteStream> {
    const connection = this.#connections.to(peer) ?? await this.#dialler.dial(peer, { signal })
    // Allow the stream on a relayed (limited) connection, because such a connection is chosen only when no better one
    // was found.
    const stream = await connection.newStream(protocol, {
      maxOutboundStreams: 4096,
      runOnLimitedConnection: true,
      ...signal === undefined ? {} : { signal }
    }).catch((cause: unknown) => {
      // If the connection closes while the stream is opening, libp2p rejects with an event instead of an Error. That
      // happens when the remote peer refuses the connection.
      throw cause instanceof Error ? cause : new Error(`${peer.toString()} closed the connection`, { cause })
    })
    return this.#byteStream(stream, connection, protocol)
  }

  #byteStream (stream: Stream, connection: Connection, protocol: string): ByteStream {
    const counter = this.#counters.counter(protocol)
    const inner = new Libp2pByteStream(stream, connection.remotePeer, counter)
    return this.#wrapper?.wrap(inner, stream, connection, counter) ?? inner
  }

  async handle (
    protocol: string,
    handler: (stream: ByteStream) => void,
    { maxInboundStreams = 1024 }: StreamHandlerOptions = {}
  ): Promise<void> {
    await this.node.handle(protocol, (stream, connection) => {
      handler(this.#byteStream(stream, connection, protocol))
      stream.addEventListener('message', () => {
        this.#streams.touch()
      })
    }, { maxInboundStreams, maxOutboundStreams: 4096, runOnLimitedConnection: true })
  }

  async unhandle (protocol: string): Promise<void> {
    await this.node.unhandle(protocol)
  }

  protect (peer: PeerId): void {
    if (this.#connections.isProtected(peer) || peer.equals(this.peerId)) return
    this.#connections.protect(peer)
    void this.#tasks.track(this.#tag(peer))
  }

  silenceOf (peer: PeerId): number | undefined {
    const used = this.#connections.to(peer)
    if (used === undefined || silenceOf(used) === Infinity) return undefined
    return Math.min(silenceOf(used), ...this.node.getConnections(peer).map(silenceOf))
  }

  async disconnect (peer: PeerId): Promise<void> {
    await this.node.hangUp(peer)
  }

  async stopRedialing (peer: PeerId): Promise<void> {
    if (this.#connections.isProtected(peer)) await this.#tag(peer, false)
  }

  adaptTo (scale: NetworkScale): void {
    this.#pubsub.scale = scale
  }

  /** Applies the current size of the cluster to the settings that the user has left at their defaults. */
  #adapt (): void {
    const { scale } = this.#pubsub
    const { highWater = defaultHighWater, lowWater = 100, pubsub } = this.#options
    if (scale === undefined) return
    this.#pubsub.resizeMesh(scale, pubsub?.dFactor)
    if (highWater !== defaultHighWater) return
    // A hub cannot dial a member behind NAT, so it must keep the connection that the member has opened.
    const extra = scale.isLarge && scale.isHub ? maxPeers : 0
    this.#connections.marks = { ...this.#connections.marks, high: highWater + extra, low: lowWater + extra }
    limitConnections(this.node, highWater + extra)
  }

  penalize (peer: PeerId, offence: string, points: number): void {
    this.#bans.report(peer, offence, points)
  }

  forgetPauses (): void {
    this.#autoDialer.resetBackoff()
    this.#watch.resetBackoff()
  }

  bandwidth (): ReturnType<BandwidthCounter['snapshot']> {
    return this.#counters.snapshot()
  }

  /** Dials a peer that was discovered on the local network. */
  #dialDiscovered ({ id, multiaddrs }: PeerInfo): void {
    if (this.node.status !== 'started' || this.#connections.to(id) !== undefined || id.equals(this.peerId)) return
    void this.#tasks.track(
      this.#store(multiaddrs.map((address) => withPeer(address, id)))
        .then(async () => {
          await this.connect(id)
        })
        .catch((error: unknown) => {
          this.#log.debug('failed to connect to discovered peer %s: %s', id, errorText(error))
        })
    )
  }

  /**
   * Retries the identify protocol, which libp2p runs only once per connection. Without a retry, a peer whose identify
   * timed out would never join pubsub.
   */
  #identify ({ identify, pubsub }: PeerNode['services']): void {
    const identified = new Set(pubsub.getPeers().map(String))
    for (const peer of this.#connections.peers()) {
      const connection = identified.has(peer.toString()) ? undefined : this.#connections.to(peer)
      if (connection === undefined || connection.limits !== undefined) continue
      // A failure is only logged, because the next gossipsub heartbeat tries again.
      identify.identify(connection).catch((error: unknown) =>
        this.#log.debug('failed to identify %s: %s', peer, errorText(error))
      )
    }
  }

  /**
   * Tags a peer in the peer store, so that libp2p keeps the connection to it open. With `redials`, libp2p also dials
   * the peer a few times if the connection drops.
   */
  async #tag (peer: PeerId, redials = true): Promise<void> {
    try {
      await this.node.peerStore.merge(peer, {
        tags: { 'pinswarm-protected': { value: 100 }, [`${KEEP_ALIVE}-pinswarm`]: redials ? { value: 1 } : undefined }
      })
    } catch (error) {
      this.#log.warn('failed to mark the connection to %s as one to keep open: %s', peer, errorText(error))
    }
  }
}

/** Converts a listen error to an InvalidConfigError that includes the configuration key. */
function listenFailure (error: unknown): unknown {
  const text = errorText(error)
  if (!(error instanceof Error) || !error.name.startsWith('UnsupportedListenAddress')) return error
  const lines = text.split('\n').map((line) => line.trim()).filter((line) => line.startsWith('/'))
  return new InvalidConfigError(
    'cluster.listen_multiaddress',
    `cannot listen on ${lines.join(', ')}${text.includes('EADDRINUSE') ? ' (the port is already in use)' : ''}`,
    { cause: error }
  )
}
