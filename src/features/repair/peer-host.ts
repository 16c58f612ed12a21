/** Connects the reconciler to the pinset, the monitor and the RPC client of a peer. */
import { CID } from 'multiformats/cid'
import { Semaphore } from '../../base/async/semaphore.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, errorText, monotonicTime } from '../../base/component.ts'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import { MemoryStore } from '../../base/store/memory.ts'
import type { ReplicationComponents } from '../../cluster/assembly/replication-service.ts'
import { HolderQueries, retainedBy } from '../../cluster/holders/holder-queries.ts'
import type { StatusRequests, StatusResponse } from '../../cluster/holders/holder-status.ts'
import { statusRequests } from '../../cluster/holders/status-requests.ts'
import { clockLead } from '../../cluster/members/clock-skew.ts'
import { outlasting } from '../../cluster/members/ipfs-nodes.ts'
import { profileOf, validMetric } from '../../cluster/members/peer-profile.ts'
import { exclusionOf } from '../../cluster/pins/candidates.ts'
import type { Member } from '../../cluster/types.ts'
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import type { PinJson } from '../../model/pin/pin-json.ts'
import { isShared } from '../../model/pin/sharing.ts'
import type { Metric } from '../../network/monitor/metric.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { PinElement } from '../../pinset/consensus/consensus.ts'
import type { Absences } from './portable/absences.ts'
import { FileSizes } from './reconciler/file-sizes.ts'
import type { PeerFacts, PeerPresence, ReconcilerHost, Steadiness } from './reconciler/host.ts'
import { activeAmong } from './reconciler/reconciler.ts'
import type { SurveyHost } from './reconciler/survey.ts'
import { ShardLists } from './shard-lists.ts'

export interface HostComponents extends Omit<ReplicationComponents, 'membership' | 'announce' | 'onLagChange'> {
  /** Returns true while this peer has not run long enough to know all other peers. */
  readonly isStarting: () => boolean
  /** Returns the peers that are being drained. */
  readonly draining: () => ReadonlySet<string>
  readonly steadinessOf?: ((peer: string) => Steadiness) | undefined
  readonly absences?: Pick<Absences, 'of' | 'isPortable' | 'claimsPortable'> | undefined
}

/** The maximum number of pins whose holders are asked to check their blocks at the same time. */
const concurrentChecks = 16

function bytesOf (metric: Metric | undefined): number {
  const bytes = Number(metric?.value)
  return Number.isFinite(bytes) && bytes > 0 ? bytes : 0
}

function surveyHost (host: PeerHost, pinErrors: () => number): SurveyHost {
  const { self, clock, monotonic, pins, pinsetVersion, elements, contested, draining, isStarting, partsOf } = host
  return {
    self,
    clock,
    monotonic,
    pins,
    pinsetVersion,
    elements,
    contested,
    draining,
    isStarting,
    partsOf,
    pinErrors,
    steadinessOf: host.steadinessOf,
    peers: host.presence,
    // Rewards can start later than the peer.
    get audit () {
      return host.audit
    },
    get isAccepted () {
      return host.isAccepted
    }
  }
}

/** Its members are bound, so that they can be spread into other objects. */
export class PeerHost implements ReconcilerHost {
  readonly #components: HostComponents
  readonly #requests: StatusRequests
  /** The total and the free space of peers at the last scan, in bytes. No metric contains both. */
  readonly #spaces = new Map<string, { readonly capacity: number, readonly available: number }>()
  readonly #checks = new Semaphore(concurrentChecks)
  /** When a request for sizes last timed out, by peer. */
  readonly #timedOutAt = new LruMap<string, number>(1000)
  readonly self: string
  readonly clock: ReconcilerHost['clock']
  readonly monotonic: () => number
  readonly random: () => number
  readonly draining: () => ReadonlySet<string>
  readonly steadinessOf: ReconcilerHost['steadinessOf']
  readonly statuses: StatusRequests['statuses']
  readonly partsOf: ShardLists['partsOf']
  readonly sizes: FileSizes
  /** The host of a survey, which needs no metrics. */
  readonly survey: SurveyHost

  constructor (components: HostComponents) {
    const { self, clock, random, draining } = components
    this.#components = components
    this.#requests = statusRequests(components)
    this.self = self.toString()
    this.clock = clock
    this.monotonic = () => monotonicTime(clock)
    this.random = random
    this.draining = draining
    this.steadinessOf = components.steadinessOf
    this.statuses = this.#requests.statuses
    this.partsOf = new ShardLists(components).partsOf
    this.sizes = new FileSizes({
      store: components.store ?? new MemoryStore(),
      localBlock: async (cid, options) => await components.connector.blockGetLocal(cid, options),
      describe: async (peer, cids, options) => await this.#describe(peer, cids, options)
    })
    this.survey = surveyHost(this, () => components.tracker.counts().pinError)
  }

  /**
   * Requests the kinds and sizes of pins from a peer. A peer that times out is not asked again for a while, because it
   * would delay every batch of repairs.
   */
  async #describe (peer: string, cids: readonly string[], options: AbortOptions): Promise<readonly string[]> {
    const id = peerIdFromText(peer)
    const started = this.monotonic()
    if (peer !== this.self && !profileOf(this.#components.monitor, id).hasExtensions) return []
    if (started - (this.#timedOutAt.get(peer) ?? -Infinity) < 20 * responseTimeout) return []
    return await timedCall(this.#components, id, 'Replication.Sizes', cids, options).catch((error: unknown) => {
      if (error instanceof Error && error.name === 'TimeoutError') this.#timedOutAt.set(peer, started)
      throw error
    })
  }

  pins = (options: AbortOptions): AsyncIterable<readonly PinJson[]> =>
    this.#components.consensus.log.pinset.listed(options)

  pinsetVersion = (): string => {
    const { consensus, freshness } = this.#components
    const { synced, height, dirty } = freshness.progress()
    return [synced, height, dirty, consensus.log.pinset.count()].join()
  }

  elements = async (cid: string, options: AbortOptions): Promise<readonly PinElement[]> =>
    await this.#components.consensus.log.reconciliation?.elements(cid, options) ?? []

  contested = (options: AbortOptions): AsyncIterable<string> => this.#contested(options)

  async *#contested (options: AbortOptions): AsyncGenerator<string> {
    yield* this.#components.consensus.log.reconciliation?.contested(options) ?? []
  }

  /** An older server that is away delays the repair of a shared pin only if no other one could report its unshare. */
  write = async (pin: PinJson, expected: PinJson, options: AbortOptions): Promise<boolean> => {
    const { freshness, consensus: { log } } = this.#components
    if (isShared(pin) && freshness.is('cutOff') && !freshness.permits('expose')) return false
    return await log.reconciliation?.write(pin, expected, options) ?? false
  }

  /** A missing change can make a pin seem to have reappeared, so this needs a complete pinset. */
  withdraw = async (cid: string, options: AbortOptions): Promise<void> => {
    const { withdrawals, freshness, options: { followerMode }, consensus: { log } } = this.#components
    const pin = followerMode || !freshness.permits('report') ? undefined : await log.pinset.get(CID.parse(cid), options)
    if (pin !== undefined && isShared(pin)) await withdrawals.withdraw([cid])
  }

  /** Like `peers`, without the cost of reading the metrics. */
  presence = (): readonly PeerPresence[] => this.#components.members().map((member) => this.#presenceOf(member))

  #presenceOf (member: Member): PeerPresence {
    const { id, state, kind, host } = member
    const { self, monitor, freshness, absences } = this.#components
    const ping = monitor.latestPing(id)
    const { partial, storageFailed, lag } = ping ?? {}
    const online = state === 'present'
    // A peer that was dialed at the start is online through a placeholder ping, which says nothing about its storage.
    const hasOnlyPlaceholder = online && ping === undefined && !id.equals(self) && this.isStarting()
    return {
      id: id.toString(),
      online,
      light: kind === 'tab',
      partial,
      node: ping?.ipfsId?.toString(),
      // The members follow the pings with a delay, during which a copy already counts.
      host: ping?.host ?? host,
      storageFailed: online && storageFailed,
      lag: id.equals(self) ? freshness.lag?.state : online ? lag : undefined,
      awaited: state === 'awaited' || hasOnlyPlaceholder,
      portable: id.equals(self) ? absences?.isPortable : absences?.claimsPortable(member),
      excuse: online && storageFailed === true ? undefined : absences?.of(member)?.excuse
    }
  }

  isStarting = (): boolean => this.#components.isStarting()

  /**
   * Returns the CIDs of those `pins` whose content is on some server. Asks each server whether it has all blocks,
   * pinned or not. A large copy may take too long to check, so this also reads each server's list of retained copies:
   * the copies that it still keeps although their pins were reallocated.
   */
  locate: NonNullable<ReconcilerHost['locate']> = async (pins, options) => {
    const components = this.#components
    const servers = components.holders.servers((peer) => components.holders.verifies(peer))
    const roots = pins.map(({ cid, max_depth: maxDepth }) => ({ cid: CID.parse(cid), maxDepth }))
    const [copies, ...lists] = await Promise.all([
      new HolderQueries(components, 'stored').copies(roots, () => servers, options),
      ...servers.map(async (peer) => await retainedBy(components, peer, options).catch(() => []))
    ])
    const retained = new Set(lists.flat().map(String))
    const found = [...copies].filter(([{ cid }, each]) =>
      retained.has(cid.toString()) || each.some(({ state }) => state === 'present')
    )
    return new Set(found.map(([{ cid }]) => cid.toString()))
  }

  verify: ReconcilerHost['verify'] = async (cid, holders, options, leaving) => {
    const peers = holders.map(peerIdFromText)
    if (outlasting(this.#components, peers, leaving.map(peerIdFromText)).length < peers.length) return 'failed'
    await this.#checks.acquire()
    const { isEnough, isChecking } = await this.#components.holders
      .confirm(CID.parse(cid), peers, peers.length, options)
      .finally(() => this.#checks.release())
    return isEnough ? 'confirmed' : isChecking ? 'checking' : 'failed'
  }

  peers = (): readonly PeerFacts[] => {
    const { monitor, allocator: { metricNames }, consensus: { trust }, members } = this.#components
    const metrics = Map.groupBy(monitor.newest(), ({ peer }) => peer.toString())
    const disk = metricNames.includes('reposize') ? 'reposize' : 'freespace'
    const hasRoom = new Set(monitor.latestValid(disk).map(({ peer }) => peer.toString()))
    const domain = metricNames.find((name) => name.startsWith('tag:')) ?? 'tag:group'
    const admission = this.#components.admission?.()
    return members().map((member) => {
      const presence = this.#presenceOf(member)
      const metric = (name: string): Metric | undefined => metrics.get(presence.id)?.find((each) => each.name === name)
      const { capacity = 0, available = 0 } = this.#spaces.get(presence.id) ?? {}
      const left = metricNames.includes('freespace')
        ? bytesOf(metric('freespace'))
        // A peer whose space is unknown must still be able to receive replicas.
        : Math.max(1, available)
      // Treat an online peer without a valid disk metric as full, because a full peer stops publishing that metric.
      const free = presence.online && metricNames.includes(disk) && !hasRoom.has(presence.id) ? 0 : left
      const operator = admission?.operatorOf(presence.id)
      return {
        ...presence,
        trusted: trust.isTrusted(member.id),
        candidate: monitor.latestPing(member.id)?.reconciler === true,
        allocatable: exclusionOf(this.#components, member.id) === undefined
          && metricNames.every((name) => name === disk || metric(name) !== undefined),
        admitted: admission && operator !== undefined,
        domain: operator ?? metric(domain)?.value ?? '',
        used: Math.max(0, capacity - free),
        free
      }
    })
  }

  get audit (): ReconcilerHost['audit'] {
    const admission = this.#components.admission?.()
    return admission && ((peer, cid) => admission.audit(peer, cid))
  }

  get declines (): ReconcilerHost['declines'] {
    return this.#components.admission?.()?.declines
  }

  get isAccepted (): ReconcilerHost['isAccepted'] {
    const admission = this.#components.admission?.()
    return admission && ((peer) => admission.isAccepted(peer))
  }

  /** Returns the active reconciler according to the pings. */
  active = (): string | undefined => this.#first('reconciler')

  /**
   * Returns the server that makes the replication report for all peers, so that only one server has to query the
   * holders. A server that lags is never selected. Neither is another portable one, whose report describes its own
   * absence for a while after its return.
   */
  reporter = (): string | undefined => this.#first('reconciler', true) ?? this.#first('verifies', true)

  #first (flag: 'reconciler' | 'verifies', mustBeCurrent = false): string | undefined {
    const { monitor, consensus: { trust }, members, self } = this.#components
    return activeAmong(
      members().filter(({ id }) => monitor.latestPing(id)?.[flag] === true)
        .filter(({ id }) => flag === 'reconciler' || !id.equals(self) || trust.includesSelf?.() !== false)
        .map((member) => ({ ...this.#presenceOf(member), trusted: trust.isTrusted(member.id), candidate: true }))
        .filter(({ id, lag, portable }) =>
          !mustBeCurrent || (lag === undefined && (portable !== true || id === this.self))
        )
    )
  }

  unfinished = async (peer: string, options: AbortOptions, withSkipped?: boolean): Promise<StatusResponse> => {
    const { allocator, options: { replicationRebalance } } = this.#components
    const needsCapacity = replicationRebalance || !allocator.metricNames.includes('freespace')
    const [response] = await Promise.all([
      this.#requests.unfinished(peer, options, withSkipped),
      needsCapacity && this.#measure(peer, options)
    ])
    return response
  }

  async #measure (peer: string, options: AbortOptions): Promise<void> {
    const { monitor, log } = this.#components
    try {
      const id = peerIdFromText(peer)
      const stat = await timedCall(this.#components, id, 'IPFSConnector.RepoStat', {}, options)
      // A storage budget shows only in the `freespace` metric, so read that metric for peers that may have a budget.
      // For other peers, use `RepoStat` alone. The metric is older than `RepoStat`, so a capacity computed from both
      // fluctuates with every transfer, and so does the peer's quota.
      const mayHaveBudget = monitor.latestPing(id)?.partial === true || !profileOf(monitor, id).verifies
      const free = mayHaveBudget ? validMetric(monitor, 'freespace', id) : undefined
      const available = freeSpaceOf(stat)
      const budget = free === undefined ? Infinity : Number(stat.storageMax - available) + bytesOf(free)
      this.#spaces.set(peer, { capacity: Math.min(Number(stat.storageMax), budget), available: Number(available) })
    } catch (error) {
      log.debug('failed to get the repository size of %s: %s', peer, errorText(error))
    }
  }

  mayReconcile = (): boolean => {
    const { consensus, options, isReady, admission, acceptance } = this.#components
    return options.replicationRepair && !options.followerMode && consensus.log.reconciliation !== undefined && isReady()
      && admission?.()?.isAuditor !== false
      && consensus.trust.policy?.isMember(this.#components.self) !== false
      && (acceptance.known === 'accepted' || consensus.trust.includesSelf?.() !== false)
  }

  isCurrent = (): boolean => this.#components.freshness.permits('report') && !this.#isAhead()

  /** Returns true if copies may be added although changes of the pinset are missing. */
  hasGap = (): boolean => {
    const { freshness } = this.#components
    return freshness.permits('repair') && !freshness.permits('report') && !this.#isAhead()
  }

  #isAhead (): boolean {
    return (clockLead(this.#components) ?? 0) > 0
  }
}
