/** Lists, adds and joins cluster peers. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { mapConcurrently } from '../../base/async/concurrently.ts'
import { within } from '../../base/async/signals.ts'
import type { AbortOptions, Logger } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { InvalidValueError } from '../../base/errors.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import { version } from '../../base/version.ts'
import type { IpfsId } from '../../model/blocks/connector.ts'
import type { PeerInfo } from '../../network/rpc/methods.ts'
import { responseTimeout, rpcProtocol } from '../../network/rpc/rpc.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import { isTab } from './peer-profile.ts'

/** Maximum number of IPFS addresses dialed per peer. Peers can announce any number. */
const maxIpfsAddresses = 32
/** Timeout in ms of the ID request to the local IPFS. */
const ipfsIdTimeout = 10_000
/** In a large cluster, the number of peers that a response names, and the number of IPFS nodes that are connected. */
const [maxNamed, maxSwarms] = [8, 24]
const concurrentRequests = 128

type Components =
  & { readonly unreachable: () => ReadonlySet<string> }
  & Pick<
    PeerContext,
    'self' | 'options' | 'transport' | 'connector' | 'consensus' | 'monitor' | 'scale' | 'rpc' | 'clock' | 'log'
  >

export class PeersService {
  readonly #components: Components

  /** Rate-limited log for messages that any peer can trigger. */
  readonly #limitedLog: Logger

  constructor (components: Components) {
    this.#components = components
    this.#limitedLog = limitedLog(components.log)
  }

  /**
   * Describes this peer. In a large cluster, it gives the addresses of only a few peers. With `isBrief`, it also lists
   * only those, because a list of all members from each member would grow with the square of their number.
   */
  async id (options: AbortOptions = {}, isBrief = false): Promise<PeerInfo> {
    const { self, transport, consensus, scale, options: { peername, lightPeer } } = this.#components
    const named = scale.isLarge ? [self, ...scale.neighbors(maxNamed)] : undefined
    const clusterPeers = (isBrief ? named : undefined) ?? await consensus.peerset.peers()
    const others = (named ?? clusterPeers).filter((peer) => !peer.equals(self))
    const [clusterPeersAddresses, ipfs] = await Promise.all([transport.addressesOf(others), this.#ipfsId(options)])
    return {
      id: self,
      addresses: transport.addresses(),
      clusterPeers,
      clusterPeersAddresses,
      version,
      commit: '',
      rpcProtocolVersion: rpcProtocol,
      error: '',
      ipfs,
      peerName: peername,
      light: lightPeer !== undefined
    }
  }

  /**
   * Yields information about each peer as soon as that peer responds. Peers that deny the request are left out. If the
   * local peer has no other cluster members, the list also includes peers that rejected the local peer's cluster
   * secret. In a large cluster, the peers that are not connected are described from their pings.
   */
  async *all (options: AbortOptions = {}): AsyncGenerator<PeerInfo> {
    const { self, transport, consensus, scale, unreachable } = this.#components
    const members = await consensus.peerset.peers()
    const connected = new Set([self, ...transport.connectedPeers()].map(String))
    const { called = [], others = [] } = Object.groupBy(
      members,
      (peer) => !scale.isLarge || connected.has(peer.toString()) ? 'called' : 'others'
    )
    yield* this.#query(called, options)
    const silent = unreachable()
    for (const peer of others) yield this.#fromPing(peer, silent.has(peer.toString()))
    if (members.length < 2) {
      for (const peer of await this.#components.transport.refusals?.() ?? []) yield unreachablePeer(peer, otherSecret)
    }
  }

  /** Adds a peer to the cluster, and requests its identity over the existing connection. */
  async add (peer: PeerId, options: AbortOptions = {}): Promise<PeerInfo> {
    const { self, consensus } = this.#components
    await consensus.peerset.add(peer, options)
    const info = peer.equals(self)
      ? await this.id(options)
      : await timedCall(this.#components, peer, 'Cluster.ID', {}, options)
    this.#limitedLog.info('peer added', peer.toString())
    return info.clusterPeers.some((member) => member.equals(self))
      ? info
      : { ...info, clusterPeers: [...info.clusterPeers, self] }
  }

  /** Dials a cluster peer and requests to be added. Returns its ID, or undefined if the address is this peer's own. */
  async join (address: Multiaddr, options: AbortOptions = {}): Promise<PeerId | undefined> {
    const { self, transport, consensus } = this.#components
    if (consensus.name === 'raft') {
      throw new Error(
        'a Raft server can only join at startup: restart it with `daemon --bootstrap <address of a member>`'
      )
    }
    const named = address.getComponents().findLast(({ name }) => name === 'p2p')?.value
    if (named === undefined) throw new InvalidValueError('address', 'must end in /p2p/<peer ID>')
    if (named === self.toString()) return undefined
    const member = await transport.connect(address, options)
    await timedCall(this.#components, member, 'Cluster.PeerAdd', self, options)
    return member
  }

  /** Connects the local IPFS to the IPFS nodes of the other peers, on a best-effort basis. */
  async connectSwarms (options: AbortOptions = {}): Promise<void> {
    const { self, connector, log, consensus, scale } = this.#components
    const peers = scale.isLarge ? scale.neighbors(maxSwarms) : await consensus.peerset.peers()
    for await (const { id, error, ipfs } of this.#query(peers, options)) {
      if (id.equals(self) || error !== '' || ipfs === undefined || ipfs.error !== '' || ipfs.addresses.length === 0) {
        continue
      }
      try {
        await connector.swarmConnect(ipfs.addresses.slice(0, maxIpfsAddresses), options)
      } catch (failure) {
        log.debug('failed to connect to the IPFS node of', id.toString(), errorText(failure))
      }
    }
  }

  /** Yields the responses in the order in which they arrive. */
  async *#query (peers: readonly PeerId[], options: AbortOptions): AsyncGenerator<PeerInfo> {
    const request = async (peer: PeerId): Promise<PeerInfo | undefined> => await this.#idOf(peer, options)
    for await (const outcome of mapConcurrently(peers, concurrentRequests, request, 'completion')) {
      options.signal?.throwIfAborted()
      const info = 'value' in outcome ? outcome.value : undefined
      if (info !== undefined) yield isTab(this.#components.monitor, info.id) ? { ...info, light: true } : info
    }
  }

  /** Describes a peer without calling it. Its ping has neither its version nor its cluster addresses. */
  #fromPing (peer: PeerId, isUnreachable: boolean): PeerInfo {
    if (isUnreachable) return unreachablePeer(peer, 'the peer does not respond')
    const { peerName = '', ipfsId: id, light } = this.#components.monitor.latestPing(peer) ?? {}
    return { ...unreachablePeer(peer, ''), peerName, light, ipfs: { id, addresses: [], error: '' } }
  }

  async #idOf (peer: PeerId, options: AbortOptions): Promise<PeerInfo | undefined> {
    const { self, rpc, clock } = this.#components
    try {
      if (peer.equals(self)) return await this.id(options)
      const info = await within(clock, responseTimeout, options, async (limited) => {
        for await (const response of rpc.stream(peer, 'Cluster.IDStream', [], limited)) return response
        throw new Error('empty response to the ID request')
      })
      return { ...info, id: peer }
    } catch (error) {
      return isAuthorizationError(error) ? undefined : unreachablePeer(peer, errorText(error))
    }
  }

  async #ipfsId (options: AbortOptions): Promise<IpfsId> {
    try {
      return await within(
        this.#components.clock,
        ipfsIdTimeout,
        options,
        async (limited) => await this.#components.connector.id(limited)
      )
    } catch (error) {
      return { addresses: [], error: errorText(error) }
    }
  }
}

/**
 * The error message for a peer that has a different cluster secret. It explains how to fix the problem, because users
 * may see nothing but this message in `peers ls`.
 */
const otherSecret =
  'that machine uses a different cluster secret. To join its cluster, run `pinswarm invite` there. Then stop pinswarm here, and run `pinswarm join` with that invitation'

const unreachablePeer = (id: PeerId, error: string): PeerInfo => ({
  id,
  addresses: [],
  clusterPeers: [],
  clusterPeersAddresses: [],
  version: '',
  commit: '',
  rpcProtocolVersion: '',
  error,
  peerName: ''
})
