/**
 * Tracks current and recent peers for the API, its events and the dashboard. The Go implementation lists only peers
 * with a valid ping. Here, an unresponsive server stays listed until an operator removes it. If it is untrusted, or was
 * online only briefly, it is forgotten after a week without allocations. An unresponsive tab is removed immediately.
 */
import type { PeerId } from '@libp2p/interface'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText, every, monotonicTime, timeSince } from '../../base/component.ts'
import type { Store } from '../../base/store/store.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { keptPinTypes } from '../../model/pin/pin.ts'
import { parsePeerId } from '../../network/monitor/ping-value.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import type { PeerContext } from '../components.ts'
import type { ClusterScale } from '../scale.ts'
import type { Member } from '../types.ts'
import { agreeingPeers, clockLead } from './clock-skew.ts'
import { maxName } from './member-records.ts'
import { type KnownMember, MemberTable, plain } from './member-table.ts'
import { isOnline, isTab, refreshPings } from './peer-profile.ts'
import type { ProbesComponents } from './probes.ts'
import { Reachability, recheckInterval } from './reachability.ts'

export type MembersComponents =
  & Pick<PeerContext, 'self' | 'options' | 'transport' | 'consensus' | 'monitor' | 'rpc' | 'clock' | 'log'>
  & Pick<ProbesComponents, 'locate' | 'silence'>
  & {
    /** @internal */
    readonly scale: ClusterScale,
    readonly store?: Store | undefined,
    readonly onChange: (member: Member) => void
  }

/** Interval in ms at which the member list is updated from the peers' pings. */
const pollInterval = 1_000
/** Replaces that interval in a hidden or resting tab. */
const idlePollInterval = 5_000
/** Above 500 members, that interval grows by this many ms for each one. */
const pollIntervalPerMember = 2
/** Number of polls after which a failed load of the stored members is retried. */
const pollsPerLoad = 60
/** Number of ping intervals to wait for a previously known peer before marking it as `silent` (unresponsive). */
const awaitedPings = 3
/** Time in ms after a peer's arrival within which all its metrics are due. They are published every 15 s. */
export const newcomerTime = 20_000
/** Time in ms after which an unresponsive server is forgotten, unless it is permanent or pins are allocated to it. */
const retention = 7 * 24 * 3_600_000
/** Time in ms between scans of the pinset that check whether pins are still allocated to an unresponsive peer. */
const searchInterval = 24 * 3_600_000

export class Members {
  readonly reachability: Reachability
  readonly #components: MembersComponents
  readonly #table: MemberTable
  /** The monotonic time at which each peer last connected or came online. */
  readonly #arrivedAt = new LruMap<string, number>(maxPeers)
  #startedAt = Infinity
  #searchedAt = -Infinity
  #isLoaded = false
  /** True if the last refresh found online peers for which the list has no room. */
  isOverLimit = false
  /** The monotonic time at which another trusted server was last seen online. Initially, this peer's start time. */
  #accompaniedAt: number

  constructor (components: MembersComponents) {
    this.#components = components
    this.#table = new MemberTable(components)
    this.reachability = new Reachability(components, this.#table)
    this.#accompaniedAt = monotonicTime(components.clock)
  }

  /**
   * Returns true if this peer may act on its system time, which can be arbitrary after a boot without a network. One of
   * these conditions must hold:
   * - Another trusted server is online, and its clock agrees with this peer's clock.
   * - This peer knows no other trusted server, and no ping shows that its clock is ahead.
   * - This peer has run for a week without seeing another trusted server.
   */
  isClockReliable (): boolean {
    const { monitor, clock } = this.#components
    if (!this.#isLoaded || monitor.clocks() === undefined) return false
    const servers = this.#trustedServers()
    // A clock that is far ahead makes all pings look expired, so that this peer may never have listed another server.
    if (servers.length === 0) return clockLead(this.#components) === 0
    if (monotonicTime(clock) - this.#accompaniedAt >= retention) return true
    const agreeing = new Set(agreeingPeers(this.#components).map(String))
    return servers.some(({ id, state }) => state === 'present' && agreeing.has(id.toString()))
  }

  /** Lists the other trusted servers, online or not. Returns undefined until the stored members are loaded. */
  otherServers (): readonly KnownMember[] | undefined {
    return this.#isLoaded ? this.#trustedServers() : undefined
  }

  #trustedServers (): readonly KnownMember[] {
    return [...this.#table.known.values()].filter(({ id, kind }) =>
      kind === 'server' && this.#components.consensus.trust.isTrusted(id)
    )
  }

  /** Lists all known peers, starting with the local one. */
  all (): readonly Member[] {
    const { self, options: { peername, lightPeer, hostId }, clock } = this.#components
    return [{
      id: self,
      name: peername,
      kind: lightPeer === undefined ? 'server' : 'tab',
      state: 'present',
      lastSeen: clock.now(),
      host: hostId || undefined
    }, ...[...this.#table.known.values()].map(plain)]
  }

  /** Returns the name of a peer that an operator has removed. Pins may still be allocated to it. */
  removedName (id: string): string | undefined {
    return this.#table.removed.get(id)?.name
  }

  /** Returns true if an online or connected peer arrived so recently that some of its metrics may still be due. */
  isNewcomer (peer: PeerId): boolean {
    const { self, monitor, clock } = this.#components
    const key = peer.toString()
    const isUnlisted = peer.equals(self) ? !this.#arrivedAt.has(key) : this.#table.known.get(key)?.state !== 'present'
    if (isUnlisted && isOnline(monitor, peer) && !this.isOverLimit) return true
    return monotonicTime(clock) - (this.#arrivedAt.get(key) ?? this.#startedAt) < newcomerTime
  }

  /**
   * Returns the Unix time in ms by which each unresponsive peer had stopped, by peer ID. That is when its connection
   * closed, or else when its last ping expired.
   */
  goneSince (): ReadonlyMap<string, number> {
    const { monitor, options } = this.#components
    const lifetimeOf = (peer: PeerId): number =>
      Math.max(2 * options.monitorPingInterval, monitor.latestPing(peer)?.life ?? 0)
    return new Map(
      [...this.#table.known].flatMap(([key, { id, state, since, lastSeen }]) =>
        state === 'silent' && lastSeen !== undefined ? [[key, Math.min(since, lastSeen + lifetimeOf(id))]] : []
      )
    )
  }

  /** Runs until the signal aborts. */
  async run (signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#components
    this.#startedAt = monotonicTime(clock)
    const onError = (error: unknown): void => {
      log.warn('failed to update the list of peers:', errorText(error))
    }
    const load = async (): Promise<unknown> => await this.#load({ signal }).then(() => this.#isLoaded = true, onError)
    await load()
    let polls = 0
    const least = (): number => this.#components.options.leastMetricTtl() > 0 ? idlePollInterval : pollInterval
    await Promise.all([
      every(clock, () => Math.max(least(), this.#table.known.size * pollIntervalPerMember), async (options) => {
        if (!this.#isLoaded && ++polls % pollsPerLoad === 0) await load()
        await this.refresh(options)
      }, { signal, onError }),
      every(clock, recheckInterval, async (options) => await this.reachability.recheck(options), { signal, onError })
    ])
  }

  /** Handles a new or changed pin. */
  pinned ({ allocations }: Pick<Pin, 'allocations'>): void {
    for (const peer of allocations) this.#holds(peer)
  }

  /** Called when a peer connects. */
  connected (peer: PeerId): void {
    this.#arrivedAt.set(peer.toString(), monotonicTime(this.#components.clock))
    this.reachability.reached(peer)
  }

  /**
   * Removes an offline peer from the member list. The peer is listed again if it sends another ping. Returns false if
   * the peer is online or unknown.
   */
  async forget (peer: PeerId, options: AbortOptions = {}): Promise<boolean> {
    const key = peer.toString()
    const member = this.#table.known.get(key)
    if (member === undefined || member.state === 'present') return false
    this.#table.remove(key, member)
    await this.#table.save(options)
    return true
  }

  /** Asks a hub about the members that seem offline, because their pings may only have failed to reach this peer. */
  async lookUp (options: AbortOptions): Promise<void> {
    const { monitor, scale } = this.#components
    if (scale.pollsMembers) return
    await refreshPings(
      monitor,
      [...this.#table.known.values()].flatMap(({ id }) => isOnline(monitor, id) ? [] : id),
      options
    )
    await this.refresh(options)
  }

  /** Updates the known peers from the currently valid pings. */
  async refresh (options: AbortOptions = {}): Promise<void> {
    const { self, monitor, clock } = this.#components
    const now = clock.now()
    const pinged = new Set<string>()
    for (const metric of monitor.latestValid('ping')) {
      const { peer, receivedAt, arrivedAt = receivedAt } = metric
      const key = peer.toString()
      const at = Number(receivedAt / 1_000_000n)
      const before = this.#table.known.get(key)
      if (peer.equals(self) && !this.#arrivedAt.has(key)) this.#arrivedAt.set(key, monotonicTime(clock))
      // Skip this peer's own ping, and any ping that arrived before its sender was found to be unresponsive.
      const silent = before?.state === 'silent' ? before : this.#table.removed.get(key)
      if (peer.equals(self) || (silent !== undefined && silent.since >= at && silent.since <= now)) continue
      pinged.add(key)
      this.#table.removed.delete(key)
      if (before?.state === 'present' && before.ping === metric) continue
      if (before?.state !== 'present') this.#arrivedAt.set(key, monotonicTime(clock))
      const ping = monitor.latestPing(peer)
      this.#table.put(key, {
        ping: metric,
        id: peer,
        name: (ping?.peerName ?? before?.name ?? '').slice(0, maxName),
        kind: ping === undefined ? before?.kind ?? 'server' : isTab(monitor, peer) ? 'tab' : 'server',
        state: 'present',
        // The monitor renews pings after this machine has slept, which is no sign of life from their senders.
        lastSeen: Math.min(at, Number(arrivedAt / 1_000_000n)),
        firstSeen: before?.lastSeen === undefined ? at : before.firstSeen,
        host: ping?.host,
        traits: ping === undefined ? before?.traits : ping.traits,
        since: at,
        isHolder: before?.isHolder ?? false,
        savedSeen: before?.savedSeen ?? 0
      })
    }
    this.isOverLimit = this.#table.known.size >= maxPeers && [...pinged].some((key) => !this.#table.known.has(key))
    if (this.#trustedServers().some(({ id }) => pinged.has(id.toString()))) this.#accompaniedAt = monotonicTime(clock)
    for (const [key, member] of this.#table.known) if (!pinged.has(key)) await this.#miss(key, member, options)
    await this.#table.save(options)
  }

  async #miss (key: string, member: KnownMember, options: AbortOptions): Promise<void> {
    const { self, clock, consensus: { peerset: { has } }, options: { monitorPingInterval } } = this.#components
    if ((has?.(self) === true && !has(member.id)) || this.#isRefused(member.id)) {
      // Pins are still allocated to a revoked holder, so reports need its name.
      if (member.isHolder && this.#isRefused(member.id)) return this.#table.remove(key, member)
      this.#components.transport.forget?.(member.id)
      return this.#table.drop(key, member)
    }
    if (member.state === 'present') return this.#table.missed(key, { ...member, since: clock.now() })
    if (member.state === 'awaited' && timeSince(clock, member.since) < awaitedPings * monitorPingInterval) return
    // With Raft, never drop an unresponsive peer, because a voter remains a member until it is explicitly removed.
    const isExpired = has === undefined && clock.now() - (member.lastSeen ?? -Infinity) >= retention
      && this.isClockReliable() && !this.#table.isPermanent(member)
    if (isExpired && member.isHolder && this.#isSearchDue(member)) await this.#search(options)
    const current = this.#table.known.get(key)
    if (isExpired && current?.isHolder === false) this.#table.drop(key, current)
    else if (current?.state === 'awaited') this.#table.put(key, { ...current, state: 'silent' })
  }

  /**
   * A new peer receives the history of the pinset, which names holders that were retired long ago. To avoid alerts
   * about them, a holder that has never sent a ping is checked at once, and then at doubling intervals.
   */
  #isSearchDue ({ lastSeen, since }: KnownMember): boolean {
    const { clock } = this.#components
    const interval = lastSeen === undefined ? Math.min(timeSince(clock, since) / 2, searchInterval) : searchInterval
    return timeSince(clock, this.#searchedAt) >= interval
  }

  #isRefused (peer: PeerId): boolean {
    return this.#components.consensus.trust.policy?.refuses(peer) === true
  }

  /** Records that pins are allocated to a peer. Such a peer is listed as a member even if it has never sent a ping. */
  #holds (peer: PeerId): void {
    const key = peer.toString()
    const member = this.#table.known.get(key)
    if (member?.isHolder === true || peer.equals(this.#components.self) || this.#table.removed.has(key)) return
    if (this.#isRefused(peer)) return
    this.#table.put(
      key,
      member === undefined
        ? {
          id: peer,
          name: '',
          kind: 'server',
          state: 'awaited',
          since: this.#components.clock.now(),
          isHolder: true,
          savedSeen: 0
        }
        : { ...member, isHolder: true }
    )
  }

  /**
   * Scans the whole pinset for the peers that pins are allocated to. The scan is needed because `pinned()` is called
   * only for new and changed pins.
   */
  async #search ({ signal }: AbortOptions): Promise<void> {
    const { clock, consensus: { log: { pinset } } } = this.#components
    this.#searchedAt = clock.now()
    const holders = new Set<string>()
    for await (const pins of pinset.listed({ types: keptPinTypes, signal })) {
      for (const { allocations } of pins) for (const holder of allocations ?? []) holders.add(holder)
    }
    this.#table.setHolders(holders)
    for (const holder of holders) {
      const id = parsePeerId(holder)
      if (id !== undefined) this.#holds(id)
    }
  }

  async #load (options: AbortOptions): Promise<void> {
    // If the store has no member records, as after an upgrade from an older version, find the members by scanning the
    // allocations in the pinset.
    if (await this.#table.load(options)) return
    await this.#search(options)
    this.#table.markSearched()
  }
}
