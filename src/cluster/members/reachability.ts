/** Tracks which members respond, from closed connections and probes. A ping stays valid after its sender has gone. */
import type { PeerId } from '@libp2p/interface'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, monotonicTime } from '../../base/component.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import type { PeerContext } from '../components.ts'
import type { ClusterScale } from '../scale.ts'
import type { MemberTable } from './member-table.ts'
import { isConnected, isOnline } from './peer-profile.ts'
import { Probes, type ProbesComponents } from './probes.ts'

interface Components extends ProbesComponents, Pick<PeerContext, 'self'> {
  /** @internal */
  readonly scale: ClusterScale
}

/** Time in ms to wait for a disconnected peer to reconnect before checking whether it is still alive. */
const reconnectGrace = 2_000
/** Time in ms within which a connection closes after its end was announced. */
const closingTime = 15_000
/** Time in ms for which data from a peer shows that it is still there. The uploads of a series thus need no probes. */
const heardTime = 250
/** Interval in ms at which a hub probes the unresponsive peers whose ping is still valid, and their number at a time. */
export const recheckInterval = 60_000
const concurrentProbes = 64

export class Reachability {
  readonly #components: Components
  readonly #table: MemberTable
  /** The IDs of the peers that `left` is checking. A peer that disconnects again during its check appears twice. */
  readonly #leaving: string[] = []
  readonly #probes: Probes
  /** The monotonic time at which the end of each peer's connection was announced. */
  readonly #closing = new LruMap<string, number>(maxPeers)

  constructor (components: Components, table: MemberTable) {
    this.#components = components
    this.#table = table
    this.#probes = new Probes(components)
  }

  /** Returns true if a peer is unresponsive or removed, or has recently failed a probe. */
  #isOffline (peer: PeerId): boolean {
    const key = peer.toString()
    return this.#table.known.get(key)?.state === 'silent' || this.#table.removed.has(key)
      || this.#probes.hasFailed(peer)
  }

  /** Connects to the destination of an upload. Rejects with DialError, and does so early if it is known to be offline. */
  async refuseOffline (peer: PeerId, options: AbortOptions): Promise<void> {
    const { self, transport } = this.#components
    if (peer.equals(self) || isConnected(transport, peer)) return
    await this.#probes.connect(peer, this.#isOffline(peer), options)
  }

  /**
   * Returns whether an upload can reach a peer, or undefined if only `contact` can tell. A connection is not enough,
   * because it outlives a machine that has lost power or is suspended.
   */
  knownReachability (peer: PeerId): boolean | undefined {
    const { self, transport, scale } = this.#components
    if (peer.equals(self)) return true
    if (!scale.isLarge && isConnected(transport, peer)) {
      return (transport.silenceOf?.(peer) ?? 0) <= heardTime ? true : undefined
    }
    return this.#probes.hasFailed(peer) ? false : undefined
  }

  /** Returns true if an upload can reach a peer. Contacts the peer unless that is known. */
  async contact (peer: PeerId, options: AbortOptions): Promise<boolean> {
    const known = this.knownReachability(peer)
    if (known !== undefined) return known
    const { transport, scale, silence } = this.#components
    if (scale.isLarge) return await this.#probe(peer, options)
    if (silence !== undefined && isConnected(transport, peer)) {
      if (!await silence.isAlive(peer, options)) return false
      if (isConnected(transport, peer)) return true
    }
    // A failure does not change the member's state, because a peer that cannot be dialed from here may be online.
    if (!this.#isOffline(peer)) return await this.#probes.probe(peer, options)
    const isReached = await this.refuseOffline(peer, options).then(() => true, () => false)
    options.signal?.throwIfAborted()
    return isReached
  }

  /**
   * Returns the IDs of the disconnected peers that do not respond, or whose connection has just closed, and of
   * those that have recently failed a probe. Their metrics may still be valid.
   */
  unreachable (): ReadonlySet<string> {
    const ids = new Set(this.#leaving)
    for (const [key, { state }] of this.#table.known) if (state === 'silent') ids.add(key)
    if (ids.size > 0) { for (const peer of this.#components.transport.connectedPeers()) ids.delete(peer.toString()) }
    for (const key of this.#probes.failed()) ids.add(key)
    return ids
  }

  /** Records that the connection to a peer is about to close, although both peers stay online. */
  expectClose (peer: PeerId): void {
    this.#closing.set(peer.toString(), monotonicTime(this.#components.clock))
  }

  /** Called when the connection to a peer closes. Checks whether the peer is still alive. */
  async left (peer: PeerId, options: AbortOptions = {}): Promise<void> {
    const key = peer.toString()
    const isExpected = monotonicTime(this.#components.clock) - (this.#closing.get(key) ?? -Infinity) < closingTime
    this.#closing.delete(key)
    if (isExpected || !this.#isJudgeOf(peer)) return
    this.#leaving.push(key)
    await this.#checkAlive(peer, options).finally(() => this.#leaving.splice(this.#leaving.indexOf(key), 1))
  }

  async #checkAlive (peer: PeerId, options: AbortOptions): Promise<void> {
    const { clock, transport } = this.#components
    const since = clock.now()
    await clock.sleep(reconnectGrace, options)
    const member = this.#table.known.get(peer.toString())
    if (member?.state !== 'present' || isConnected(transport, peer)) return
    if (await this.#probes.responds(peer, options)) return
    this.#table.missed(peer.toString(), { ...member, since })
    await this.#table.save(options)
  }

  /** Records that a peer responds. In a large cluster, no ping follows that would show that the peer is back. */
  reached (peer: PeerId): void {
    const { monitor, scale } = this.#components
    const key = peer.toString()
    const member = this.#table.known.get(key)
    this.#probes.clear(peer)
    if (scale.isLarge && member?.state === 'silent' && isOnline(monitor, peer)) {
      this.#table.put(key, { ...member, state: 'present' })
    }
  }

  /** Returns true if a peer responds to a call. Otherwise it counts as unreachable for a while. */
  async #probe (peer: PeerId, options: AbortOptions): Promise<boolean> {
    const [key, since] = [peer.toString(), this.#components.clock.now()]
    if (await this.#probes.probe(peer, options)) {
      this.reached(peer)
      return true
    }
    const member = this.#table.known.get(key)
    if (member?.state === 'present' && this.#isJudgeOf(peer)) this.#table.missed(key, { ...member, since })
    return false
  }

  /**
   * Returns true if a failed call shows that a peer is offline. In a large cluster, most members cannot dial each other,
   * but all of them reach the main hubs.
   */
  #isJudgeOf (peer: PeerId): boolean {
    const { self, scale } = this.#components
    return !scale.isLarge || scale.mainHubs.some((hub) => hub.equals(self) || hub.equals(peer))
  }

  /** Probes the peers that failed a call, because their next ping may be minutes away. */
  async recheck (options: AbortOptions): Promise<void> {
    const { monitor, scale } = this.#components
    const doubtful = [...scale.isLarge ? this.#table.known.values() : []]
      .filter(({ id, state }) => state === 'silent' && isOnline(monitor, id))
    await forEachConcurrently(doubtful, concurrentProbes, async ({ id }) => void await this.#probe(id, options))
  }
}
