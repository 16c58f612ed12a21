/**
 * Delays an allocation that lacks candidates only because the metrics of online servers have not arrived yet. That
 * happens after such a server has started, and after this peer has started or reconnected.
 */
import type { PeerId } from '@libp2p/interface'
import { anySignal, within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, monotonicTime } from '../../base/component.ts'
import { RpcError } from '../../base/errors.ts'
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import type { PeerContext } from '../components.ts'
import { type Members, newcomerTime } from '../members/members.ts'
import { isOnline, isTab, onlinePeers, validMetric } from '../members/peer-profile.ts'
import type { Reachability } from '../members/reachability.ts'
import { union } from './repeated-add.ts'

interface Components
  extends Pick<PeerContext, 'self' | 'transport' | 'monitor' | 'allocator' | 'scale' | 'rpc' | 'clock' | 'log'>
{
  readonly members: Pick<Members, 'isNewcomer'>
  readonly reachability: Pick<Reachability, 'unreachable' | 'contact'>
  readonly isEligible: (peer: PeerId) => boolean
  /** Returns true until the first attempt to dial the known peers has ended. */
  readonly isConnecting: () => boolean
}

const pollInterval = 200
/** The time limit of a request to another peer, and the time for which all allocations share its result, in ms. */
const requestTime = 2000
/** The maximum numbers of neighbors that are asked for their peers, and of other peers contacted in one poll. */
const maxNeighbors = 3
const maxContacts = 16

type Results<T> = LruMap<string, { readonly at: number, readonly result: Promise<T> }>

export class MetricsWait {
  readonly #components: Components
  readonly #tasks: TaskGroup
  readonly #peerLists: Results<readonly PeerId[]> = new LruMap(maxNeighbors)
  readonly #fullPeers: Results<boolean> = new LruMap(maxPeers)

  constructor (components: Components) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'debug')
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Returns true if `count` peers can take a pin now. */
  hasCandidates (count: number): boolean {
    return this.#shortfall(count) === 0
  }

  /** Resolves when `count` peers can take a pin, or when too few further ones are expected for that. */
  async until (count: number, abort: AbortOptions): Promise<void> {
    if (this.hasCandidates(count)) return
    const { clock, isConnecting } = this.#components
    const deadline = monotonicTime(clock) + newcomerTime
    const signal = anySignal([abort.signal, this.#tasks.signal])
    try {
      while (monotonicTime(clock) < deadline) {
        const wasConnecting = isConnecting()
        const expected = await this.#expected(count)
        const shortfall = this.#shortfall(count)
        if (shortfall === 0) return
        // Count again, because the metrics of an expected peer may have arrived during the requests.
        if (!wasConnecting && expected.filter((peer) => !this.#isMeasured(peer)).length < shortfall) return
        await clock.sleep(pollInterval, { signal })
      }
    } finally {
      signal.clear()
    }
  }

  /** Returns how many of `count` candidates are missing. An unreachable peer cannot receive an upload. */
  #shortfall (count: number): number {
    if (count <= 0) return 0
    const { monitor, allocator: { metricNames: [name = 'ping'] }, reachability, isEligible } = this.#components
    const unreachable = reachability.unreachable()
    let missing = count
    for (const { peer } of monitor.latestValid(name)) {
      if (!unreachable.has(peer.toString()) && this.#isMeasured(peer) && isEligible(peer) && --missing === 0) break
    }
    return missing
  }

  #isMeasured (peer: PeerId): boolean {
    const { monitor, allocator: { metricNames } } = this.#components
    return metricNames.length === 0
      ? isOnline(monitor, peer)
      : metricNames.every((name) => validMetric(monitor, name, peer) !== undefined)
  }

  /** Returns the peers that would be candidates if their metrics had arrived, and whose metrics are still due. */
  async #expected (count: number): Promise<readonly PeerId[]> {
    const { transport, monitor, members, reachability, isEligible } = this.#components
    const unheard = await this.#unheard()
    const unreachable = reachability.unreachable()
    const newcomers = union(onlinePeers(monitor), transport.connectedPeers()).filter((peer) =>
      members.isNewcomer(peer) && !unreachable.has(peer.toString()) && monitor.latestPing(peer)?.storageFailed !== true
    )
    const unmeasured = union(newcomers, unheard).filter((peer) => !this.#isMeasured(peer) && isEligible(peer))
    if (unmeasured.length < this.#shortfall(count)) return []
    this.#greet(unheard)
    const areFull = await Promise.all(unmeasured.slice(0, maxContacts).map(async (peer) => await this.#isFull(peer)))
    return unmeasured.filter((_, index) => areFull[index] !== true)
  }

  /** Returns the peers that new neighbors list, and that this peer has had no time to hear of. */
  async #unheard (): Promise<readonly PeerId[]> {
    const { self, transport, monitor, members, rpc } = this.#components
    const neighbors = transport.connectedPeers().filter((peer) => members.isNewcomer(peer) && !isTab(monitor, peer))
    const lists = await Promise.all(
      neighbors.slice(0, maxNeighbors).map(async (peer) =>
        await this.#ask(
          this.#peerLists,
          peer,
          [],
          async (limited) => (await rpc.call(peer, 'Cluster.ID', {}, limited)).clusterPeers.slice(0, maxPeers)
        )
      )
    )
    return union(...lists).filter((peer) => !peer.equals(self) && !isOnline(monitor, peer))
  }

  /** Connects to peers, because a server of a small cluster publishes its metrics after each new connection. */
  #greet (peers: readonly PeerId[]): void {
    const { reachability, scale, clock } = this.#components
    for (const peer of scale.isLarge || peers.length > maxContacts ? [] : peers) {
      this.#tasks.spawn('contacting a peer', async () => {
        await this.#tasks.singleFlight(peer.toString(), async (abort) => {
          await reachability.contact(peer, abort)
          await clock.sleep(requestTime, abort)
        })
      })
    }
  }

  /** Returns true if a peer has no free space, or its IPFS node fails. It then publishes no `freespace` metric, however long one waits. */
  async #isFull (peer: PeerId): Promise<boolean> {
    const { monitor, allocator: { metricNames }, rpc } = this.#components
    const has = (name: string): boolean => validMetric(monitor, name, peer) !== undefined
    if (!metricNames.includes('freespace') || has('freespace') || !isOnline(monitor, peer)) return false
    return await this.#ask(this.#fullPeers, peer, false, async (limited) => {
      const free = await rpc.call(peer, 'IPFSConnector.RepoStat', {}, limited).then(freeSpaceOf, (error: unknown) => {
        if (error instanceof RpcError && error.kind === 'application') return 0n
        throw error
      })
      if (free <= 0n) return true
      // The response does not show a storage budget. The budget is used up if the other metrics have come alone.
      return monitor.latestPing(peer)?.partial === true && metricNames.some(has)
    })
  }

  /** Makes a request, unless the peer was asked a moment ago. Returns `fallback` if it fails. */
  async #ask<T> (
    results: Results<T>,
    peer: PeerId,
    fallback: T,
    request: (options: AbortOptions) => Promise<T>
  ): Promise<T> {
    const { clock } = this.#components
    const [key, now] = [peer.toString(), monotonicTime(clock)]
    const recent = results.get(key)
    if (recent !== undefined && now - recent.at < requestTime) return await recent.result
    const result = within(clock, requestTime, this.#tasks, request).catch(() => fallback)
    results.set(key, { at: now, result })
    return await result
  }
}
