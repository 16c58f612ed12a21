/**
 * Tells the components of a peer whether the cluster is large, and which servers are its hubs. In a large cluster, only
 * hubs keep the regular ping interval, accept a connection from every member, and call every member.
 */
import type { PeerId } from '@libp2p/interface'
import { monotonicTime } from '../../base/component.ts'
import { largeClusterSize } from '../../network/monitor/pace.ts'
import type { PeerContext } from '../components.ts'
import { onlinePeers } from './peer-profile.ts'

/** The number of candidates for reconciler that are hubs, whatever their role. */
const mainHubCount = 3
/** How long the members of a large cluster are not counted again, in ms. */
const countLifetime = 5000

interface Count {
  readonly at: number
  readonly online: number
  readonly recognized: number
  readonly candidates: readonly PeerId[]
}

type Components = Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'clock' | 'admission'>

/** @internal */
export class ClusterScale {
  readonly #components: Components
  #count: Count | undefined
  /** Whether other servers name this one in `trusted_peers`, although its own list does not. */
  isNamedByOthers = false

  constructor (components: Components) {
    this.#components = components
  }

  /**
   * True if more than `largeClusterSize` peers are online. Any peer can cause this by inventing peers, so it may limit
   * traffic, but must not delay the detection of failures.
   */
  get isLarge (): boolean {
    return this.size > largeClusterSize
  }

  /** The number of online peers, including this one. It is 0 with Raft, whose clusters never count as large. */
  get size (): number {
    return this.#counted().online
  }

  /**
   * True if this peer publishes its metrics less often, and leaves the routine calls to all members to the hubs.
   */
  get isPaced (): boolean {
    return this.sizeFor(this.#components.self) > largeClusterSize && !this.isHub
  }

  get isHub (): boolean {
    const { self, options, consensus: { trust }, admission } = this.#components
    if (options.lightPeer !== undefined) return false
    return this.isNamedByOthers || trust.isNamed?.(self) === true || admission?.()?.isAuditor === true
      || this.mainHubs.some((hub) => hub.equals(self))
  }

  /** The hubs to which all members stay connected. They may include this peer. Empty unless the cluster is large. */
  get mainHubs (): readonly PeerId[] {
    return this.candidates.slice(0, mainHubCount)
  }

  /**
   * The trusted, online servers in the order in which they become the reconciler or, without repair, the author of the
   * replication report. Empty unless the cluster is large.
   */
  get candidates (): readonly PeerId[] {
    return this.#counted().candidates
  }

  /**
   * Returns the number of members that determines a peer's intervals. For a recognized peer, only recognized peers
   * count, so that invented peers cannot make it ping less often.
   */
  sizeFor (peer: PeerId): number {
    const { online, recognized } = this.#counted()
    return this.isRecognized(peer) ? recognized : online
  }

  /** Returns true if a peer is trusted, on the member list or admitted for rewards. No stranger can invent such a peer. */
  isRecognized (peer: PeerId): boolean {
    const { consensus: { trust }, admission } = this.#components
    return this.#isTrusted(peer) || trust.policy?.isListed?.(peer) === true
      || admission?.()?.operatorOf(peer.toString()) !== undefined
  }

  /** Differs from `trust.isTrusted`, by which every peer trusts itself. */
  #isTrusted (peer: PeerId): boolean {
    const { self, consensus: { trust } } = this.#components
    return peer.equals(self) ? this.isNamedByOthers || trust.includesSelf?.() !== false : trust.isTrusted(peer)
  }

  #counted (): Count {
    const { consensus, monitor, clock } = this.#components
    const at = monotonicTime(clock)
    if (this.#count !== undefined && Math.abs(at - this.#count.at) < countLifetime) return this.#count
    const peers = consensus.name === 'raft' ? [] : onlinePeers(monitor)
    if (peers.length <= largeClusterSize) return { at, online: peers.length, recognized: peers.length, candidates: [] }
    const candidates = peers.flatMap((peer) => {
      const ping = this.#isTrusted(peer) ? monitor.latestPing(peer) : undefined
      return ping?.verifies === true ? { peer, order: `${ping.reconciler === true ? 0 : 1}${peer.toString()}` } : []
    })
    return this.#count = {
      at,
      online: peers.length,
      recognized: peers.filter((peer) => this.isRecognized(peer)).length,
      candidates: candidates.sort((one, other) => one.order < other.order ? -1 : 1).map(({ peer }) => peer)
    }
  }
}
