/**
 * Combines pings, downtime and status responses into two results: the assessment of each pin, which health reports
 * show, and the state of each replica, which is the input of `plan`.
 */
import type { AbortOptions } from '../../../base/component.ts'
import type { StatusRequests } from '../../../cluster/holders/holder-status.ts'
import type { Timing } from '../../../cluster/holders/timing.ts'
import { sharingNodes } from '../../../cluster/members/ipfs-nodes.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import {
  assess,
  type Assessment,
  doubted,
  everywhereMinimum,
  excused,
  type MissingReason,
  missingShard,
  unknownShards
} from './assessment.ts'
import { Downtime } from './downtime.ts'
import type { PeerFacts, PeerPresence, ReconcilerHost, ReportHost, Steadiness } from './host.ts'
import { type Layout, layoutOf } from './placement.ts'
import type { Replica, ReplicaState } from './plan.ts'
import { type Problem, StatusLog } from './status-log.ts'

/** A replica that the reconciler has added, and that is not complete yet. */
export interface Transfer {
  readonly pin: PinJson
  readonly peer: string
  readonly replaces: string | undefined
  readonly weight: number
  /** True if it replaces a lost replica, as opposed to moving one. */
  readonly isRepair: boolean
}

/** The values from `PinSizes` that make a layout account for the sizes of pins, and not only for their number. */
interface SizeSums {
  readonly extraLoads: ReadonlyMap<string, number>
  readonly extraTotal?: number
  readonly arriving: ReadonlyMap<string, number>
}

/** Without a reconciler, no peer is draining and no replica is audited. */
export type ViewHost<Peer extends PeerPresence = PeerPresence> =
  & ReportHost<Peer>
  & Partial<Pick<ReconcilerHost, 'draining' | 'audit' | 'declines' | 'isAccepted'>>

export interface AssessedPart {
  /** Undefined for a part that is missing or unknown. */
  readonly cid?: string
  readonly assessment: Assessment
  /** True if the assessment applies only to one root: assessing the part as a separate pin would not produce it. */
  readonly isOwn: boolean
}

/**
 * The maximum number of assessments that are cached and shared between pins. A scan must not keep one for every pin.
 */
const maxAssessments = 10_000

export class ClusterView<Peer extends PeerPresence = PeerPresence> {
  readonly #host: ViewHost<Peer>
  readonly #timing: Timing
  readonly statuses: StatusLog
  readonly downtime: Downtime
  peers: ReadonlyMap<string, Peer> = new Map()
  draining: ReadonlySet<string> = new Set()
  /** The number of pins allocated to each holder. */
  loads = new Map<string, number>()
  /**
   * The raised minimum number of copies of some shards, by CID. If a shard belongs to a sharded file whose minimum is
   * higher than the shard's own, the file's minimum applies.
   */
  floors: ReadonlyMap<string, number> = new Map()
  /** The total number of allocations of all pins. A pin contributes at most its maximum replication factor. */
  total = 0
  #servers: readonly string[] = []
  /**
   * The servers that hold the pins with factor -1. Servers with a storage budget count only if there are too few other
   * servers.
   */
  #holdersOfAll: readonly string[] = []
  #minimumOfAll = 1
  /**
   * The peers that the last poll queried (`asked`). `withSkipped` has those that were also asked to list the pins that
   * they skipped because of their storage budget. Undefined if only pings are used.
   */
  #poll: { readonly asked: ReadonlySet<string>, readonly withSkipped: ReadonlySet<string> } | undefined
  /**
   * Caches the assessments since the last refresh. For a pin without reported problems, the cache key consists of the
   * pin's minimum number of copies and its allocations. For any other pin, it is the `key` of the assessment.
   */
  readonly #assessments = new Map<string, Assessment>()
  /** With rewards, the known peers and holders that are neither admitted nor trusted. They are treated as draining. */
  #strangers: ReadonlySet<string> = new Set()
  /**
   * A fingerprint of the peers' state at the last call of `differsFrom`. While it stays the same, `differsFrom` need
   * not recompute `summary`.
   */
  #compared: string | undefined
  /** Maps each server that shares its IPFS node to all servers on that node, the trusted ones first. */
  #sharing: ReadonlyMap<string, readonly string[]> = new Map()
  #refreshedAt = 0
  /** How long the local peer has been connected to another server, or undefined if it is not. */
  connectedFor: number | undefined

  constructor (host: ViewHost<Peer>, timing: Timing) {
    this.#host = host
    this.#timing = timing
    this.statuses = new StatusLog(host)
    this.downtime = new Downtime(timing)
  }

  /** True if the local peer lacked changes of the pinset at the last refresh. */
  get isLagging (): boolean {
    return this.peers.get(this.#host.self)?.lag !== undefined
  }

  /** Reads the peers from the host. Time counts as downtime only while the local peer is connected. */
  refresh (): void {
    const peers = this.#host.peers()
    const now = this.#host.monotonic()
    const servers = peers.filter(({ light }) => !light)
    const elapsed = this.connectedFor === undefined ? 0 : now - this.#refreshedAt
    const isConnected = servers.some(({ id, online }) => online && id !== this.#host.self)
    this.peers = new Map(peers.map((peer) => [peer.id, peer]))
    this.draining = this.#host.draining?.() ?? new Set()
    const { isAccepted } = this.#host
    this.#strangers = new Set(
      isAccepted && [...this.peers.keys(), ...this.loads.keys()].filter((id) => !isAccepted(id))
    )
    this.#servers = servers.map(({ id }) => id).filter((id) => !this.#strangers.has(id))
    const isFull = (id: string): boolean => this.peers.get(id)?.partial !== true
    this.#minimumOfAll = everywhereMinimum(peers, isAccepted)
    this.#holdersOfAll = this.#servers.filter((id) => isFull(id) || this.#poll?.withSkipped.has(id) === true)
    const groups = sharingNodes(servers, (peer) => 'trusted' in peer && peer.trusted === true)
      .map((group) => group.map(({ id }) => id))
    this.#sharing = new Map(groups.flatMap((group) => group.map((id) => [id, group])))
    this.#assessments.clear()
    this.#refreshedAt = now
    this.connectedFor = isConnected ? (this.connectedFor ?? 0) + elapsed : undefined
    if (!isConnected) return
    this.downtime.advance(elapsed, new Set([...this.#servers, ...this.loads.keys()]), (peer) => this.isUp(peer))
  }

  /** Starts a scan by asking the holders which pins they lack. Without `requests`, the scan relies on pings alone. */
  async poll (requests: StatusRequests | undefined, options: AbortOptions): Promise<void> {
    this.refresh()
    if (requests === undefined) {
      this.#poll = undefined
      this.statuses.clear()
    } else {
      const asked = this.polled()
      const withSkipped = this.#neededPartialServers()
      await this.statuses.poll(requests, asked, options, (id) => withSkipped.has(id))
      this.#poll = { asked: new Set(asked), withSkipped }
    }
    this.refresh()
  }

  /** Asks the holders about these pins alone, in place of `poll`. Afterwards, only these pins can be assessed. */
  async ask (requests: StatusRequests, pins: readonly PinJson[], options: AbortOptions): Promise<void> {
    this.refresh()
    const replicas = pins.flatMap((pin) =>
      (pin.replication_factor_min < 0 ? this.#servers : pin.allocations ?? []).filter((peer) => this.isUp(peer))
        .map((peer) => ({ pin, peer }))
    )
    // A copy counts only once its holder has confirmed it.
    for (const { pin, peer } of replicas) this.statuses.note(pin.cid, peer, 'fetching')
    await this.statuses.check(requests, replicas, options)
    this.#poll = { asked: new Set(replicas.map(({ peer }) => peer)), withSkipped: this.#neededPartialServers() }
    this.refresh()
  }

  /** Returns the servers with a storage budget if too few others respond to hold the pins with factor -1. */
  #neededPartialServers (): ReadonlySet<string> {
    const isPartial = (id: string): boolean => this.peers.get(id)?.partial === true
    const isShort = this.#servers.filter((id) => !isPartial(id) && this.#isResponsive(id)).length < this.#minimumOfAll
    return new Set(isShort ? this.#servers.filter(isPartial) : [])
  }

  /** Returns true if two servers run on one computer. */
  hasSharedHosts (): boolean {
    return new Set(this.#servers.map(this.#hostOf)).size < this.#servers.length
  }

  readonly #hostOf = (peer: string): string => this.peers.get(peer)?.host ?? peer

  /** Records that the scan found a pin. Returns true if its replicas must be checked. See `StatusLog.visit`. */
  visit (pin: PinJson): boolean {
    return this.statuses.visit(pin, this.#holdersOfAll)
  }

  /** Returns all peers that should hold a pin. */
  allHoldersOf ({ replication_factor_min: min, allocations }: PinJson): readonly string[] {
    return min < 0 ? this.#holdersOfAll : allocations ?? []
  }

  assess (pin: PinJson): Assessment {
    const isOrdinary = this.statuses.problemsOf(pin.cid) === undefined && this.#host.audit === undefined
    const layout = `${pin.replication_factor_min < 0 ? -1 : this.minimumOf(pin)}/${pin.allocations?.join() ?? ''}`
    const known = isOrdinary ? this.#assessments.get(layout) : undefined
    if (known !== undefined) return known
    const found = assess(
      this.minimumOf(pin),
      [...new Set(this.allHoldersOf(pin))],
      (peer) => this.#reasonOf(pin.cid, peer),
      (peer) => this.#sharing.get(peer)?.[0] ?? peer,
      this.#hostOf,
      this.lacksSteadyHolder(pin)
    )
    const mayBeOnPartialPeer = pin.replication_factor_min < 0 && found.state === 'unavailable'
      && this.#servers.some((peer) => !this.#holdersOfAll.includes(peer) && this.isUp(peer))
    const made = mayBeOnPartialPeer ? doubted(found) : excused(found, (peer) => this.peers.get(peer)?.excuse)
    const assessment = this.#assessments.get(made.key) ?? made
    if (this.#assessments.size < maxAssessments) this.#assessments.set(isOrdinary ? layout : made.key, assessment)
    return assessment
  }

  /**
   * Assesses the parts of the sharded file `root`, as `partsOf` returns them. A shard can belong to several files, and
   * must meet both its own minimum number of copies and that of `root`. If the minimum of `root` is higher, it is
   * recorded in `floors`.
   */
  assessParts (
    root: PinJson,
    parts: ReadonlyArray<PinJson | undefined> | undefined,
    floors = new Map<string, number>()
  ): readonly AssessedPart[] {
    if (parts === undefined) return [{ assessment: unknownShards, isOwn: true }]
    return parts.flatMap((part): AssessedPart | [] => {
      if (part === undefined) return { assessment: missingShard, isOwn: true }
      const min = this.minimumOf(root)
      if (part.type === 'clusterdag-pin') {
        // This part is the list of shards, which every server holds. Include it only if it has too few copies, because
        // otherwise every server would appear as a holder of the file.
        const assessment = this.assess(part)
        const isShort = ['unavailable', 'at_risk'].includes(assessment.state) && assessment.copies < min
        return isShort ? { cid: part.cid, assessment, isOwn: false } : []
      }
      const isWeaker = part.replication_factor_min >= 0 && part.replication_factor_min < min
      if (isWeaker) floors.set(part.cid, Math.max(min, floors.get(part.cid) ?? 0))
      const isOwn = isWeaker && this.minimumOf(part) < min
      return { cid: part.cid, assessment: this.assess(isOwn ? { ...part, replication_factor_min: min } : part), isOwn }
    })
  }

  /** Returns the reason why no copy of a peer counts, or null if it responds. */
  problemOf (peer: string): 'offline' | 'unresponsive' | 'unverified' | null {
    const known = this.peers.get(peer)
    if ((known === undefined ? this.#host.isStarting?.() : known.awaited) === true) return 'unverified'
    if (!this.isOnline(peer)) return 'offline'
    if (!this.isUp(peer)) return 'unresponsive'
    const { failures, incomplete } = this.statuses
    return failures.has(peer) || incomplete.has(peer) || this.#poll?.asked.has(peer) === false ? 'unverified' : null
  }

  #reasonOf (cid: string, peer: string): MissingReason | undefined {
    const { kind, hasFailed = false } = this.statuses.problemsOf(cid)?.get(peer) ?? {}
    const ofPeer = this.problemOf(peer)
    // A problem of the whole peer takes precedence, unless the peer responds and has reported a problem with this pin.
    // Such a report is reliable even if the peer's list of unfinished pins was incomplete.
    if (ofPeer !== null && (kind === undefined || kind === 'outdated' || !this.#isResponsive(peer))) return ofPeer
    if (this.#host.audit?.(peer, cid) === 'failed') return 'error'
    if (kind === 'absent' && this.peers.get(peer)?.lag === 'behind') return 'error'
    if (kind === 'fetching' || kind === 'absent') return hasFailed ? 'error' : 'fetching'
    return kind === 'outdated' ? undefined : kind
  }

  /** Returns the holders of a pin. For factor -1, returns the two servers that are most likely to have it. */
  holdersOf ({ cid, allocations, replication_factor_min: min }: PinJson): readonly string[] {
    if (min >= 0) return allocations ?? []
    const problems = this.statuses.problemsOf(cid)
    const holders: string[] = []
    for (const peer of this.#holdersOfAll) {
      const isSound = this.#isResponsive(peer) && problems?.has(peer) !== true
      if (isSound && this.#host.audit?.(peer, cid) !== 'failed' && holders.push(peer) === 2) break
    }
    return holders
  }

  /** Returns the number of healthy replicas below which a pin is under-replicated. */
  minimumOf ({ cid, replication_factor_min: min }: PinJson): number {
    return min < 0 ? this.#minimumOfAll : this.floors.size === 0 ? min : Math.max(min, this.floors.get(cid) ?? 0)
  }

  /**
   * Returns the replicas of a pin. `responders` are the holders that have just responded to a request for it. Without
   * them, every reachable holder is assumed to repeat its last response, which predicts a decision without requests.
   */
  replicasOf (pin: PinJson, responders?: ReadonlySet<string>): readonly Replica[] {
    const { grace, shortGrace } = this.#timing
    const replicaOf = (peer: string, time: number): Replica => {
      const replica = this.replica(pin.cid, peer, time, responders)
      return this.#host.declines?.(peer, pin) === true ? { ...replica, draining: true } : replica
    }
    const replicas = [...new Set(this.holdersOf(pin))].map((peer) => replicaOf(peer, grace))
    const healthy = replicas.filter(({ state, draining }) => state === 'healthy' && !draining).length
    return this.#oncePerNode(
      healthy > 1 ? replicas : replicas.map(({ peer }) => replicaOf(peer, shortGrace))
    )
  }

  /** Lets only one of the replicas on an IPFS node justify a removal. */
  #oncePerNode (replicas: readonly Replica[]): readonly Replica[] {
    if (this.#sharing.size === 0) return replicas
    const counts = (id: string): boolean =>
      replicas.some(({ peer, confirmed, draining, unproven }) => peer === id && confirmed && !draining && !unproven)
    return replicas.map((replica) => {
      const first = this.#sharing.get(replica.peer)?.find(counts) ?? replica.peer
      return first === replica.peer ? replica : { ...replica, unproven: true }
    })
  }

  replica (cid: string, peer: string, grace: number, responders?: ReadonlySet<string>): Replica {
    const problem = this.statuses.problemsOf(cid)?.get(peer)
    const audit = this.#host.audit?.(peer, cid)
    const state = audit === 'failed' ? 'failed' : this.#stateOf(peer, problem, grace)
    const responded = this.#isResponsive(peer) && (responders?.has(peer) ?? true)
    return {
      peer,
      state,
      responded,
      confirmed: responded && state === 'healthy' && problem === undefined && this.peers.get(peer)?.light === false,
      unproven: audit === 'unproven',
      outOfSpace: problem?.kind === 'full',
      draining: this.#isLeaving(peer),
      abandoned: state === 'unreachable' && this.#isLost(peer) && this.downtime.of(peer) >= this.#timing.week
    }
  }

  layout (
    this: ClusterView<PeerFacts>,
    transfers: readonly Transfer[],
    { extraLoads, extraTotal = 0, arriving }: SizeSums
  ): Layout {
    const incoming = Map.groupBy(transfers, ({ peer }) => peer)
    const outgoing = Map.groupBy(transfers, ({ replaces }) => replaces)
    const peers = Array.from(this.peers, ([id, peer]) => ({
      ...peer,
      // A peer that lags counts as unresponsive, because it would not learn of a new replica.
      responsive: this.#isResponsive(id) && peer.lag === undefined,
      leaving: this.draining.has(id) || (this.#isLost(id) && this.downtime.of(id) >= this.#timing.grace),
      steadiness: this.steadinessOf(id),
      hasFailed: this.downtime.hasFailed(id),
      load: (this.loads.get(id) ?? 0) + (extraLoads.get(id) ?? 0),
      arriving: arriving.get(id) ?? 0,
      incoming: incoming.get(id)?.length ?? 0,
      outgoing: outgoing.get(id)?.reduce((sum, { weight }) => sum + weight, 0) ?? 0
    }))
    return layoutOf(peers, this.total + extraTotal)
  }

  /** Returns the peers that receive a status request in each scan: the online servers, and other peers with pins. */
  polled (): readonly string[] {
    return [...this.peers.values()].filter(({ id, online, light, storageFailed }) =>
      online && storageFailed !== true && (!(light || this.#strangers.has(id)) || this.loads.has(id))
    )
      .map(({ id }) => id)
  }

  /** Returns the peers whose replicas are in order, unless a problem is recorded for the pin. */
  sound (): ReadonlySet<string> {
    const isApart = (peer: string): boolean => !this.#isLeaving(peer) && !this.#sharing.has(peer)
    return new Set([...this.peers.keys()].filter((peer) => this.problemOf(peer) === null && isApart(peer)))
  }

  /** Returns the peers that pins depend on and that are down, and all servers whose storage has failed. */
  offline (): readonly string[] {
    const full = this.#servers.filter((peer) => this.peers.get(peer)?.partial !== true)
    const needed = full.filter((peer) => this.isUp(peer)).length < this.#minimumOfAll ? this.#servers : []
    const failed = this.#servers.filter((peer) => this.peers.get(peer)?.storageFailed === true)
    return [...new Set([...this.loads.keys(), ...needed, ...failed])].filter((peer) => !this.isUp(peer))
  }

  /**
   * Returns a string that changes when the peers change in a way that affects the assessments. It rarely changes when
   * tabs and followers come and go.
   */
  summary (): string {
    const lagOf = (peer: string): string | undefined => this.peers.get(peer)?.lag
    const sound = this.#holdersOfAll.filter((peer) => this.problemOf(peer) === null && lagOf(peer) === undefined)
    const counts = [sound.length, new Set(sound.map(this.#hostOf)).size].map((count) => Math.min(2, count))
    const troubled = [...new Set([...this.loads.keys(), ...this.offline()])].filter((peer) =>
      this.problemOf(peer) !== null
    )
    const problems = troubled.map((peer) => `${peer} ${this.problemOf(peer) ?? ''}`).sort()
    const lags = [this.#host.self, ...this.loads.keys()].filter(lagOf).map((peer) => `${peer} ${lagOf(peer) ?? ''}`)
      .sort()
    const steadiness = this.steadinessSummary()
    const peers = [...this.draining, ...problems, ...lags, ...this.#sharing, ...this.#excuses()]
    return [this.#minimumOfAll, ...counts, ...peers, steadiness].join()
  }

  #excuses (): readonly string[] {
    return [...this.peers.values()].flatMap(({ id, excuse }) => excuse === undefined ? [] : `${id} ${excuse}`)
  }

  /** Returns true if the peers have changed since the last call, and `summary()` no longer returns the given value. */
  differsFrom (summary: string | undefined): boolean {
    const inputs: unknown[] = [this.peers.size, this.#holdersOfAll.length, this.#host.isStarting?.(), ...this.draining]
    for (const { id, online, storageFailed, awaited, lag } of this.peers.values()) {
      const isInDoubt = !online || awaited === true || storageFailed === true || lag !== undefined
      if (isInDoubt) inputs.push(id, online, awaited, lag)
    }
    const before = this.#compared
    this.#compared = [summary, inputs, ...this.statuses.failures, ...this.#sharing.keys(), ...this.#excuses()].join()
    return before !== this.#compared && summary !== this.summary()
  }

  /** Returns true if most of the other servers that respond refuse this peer's status requests. */
  isMostlyRefused (): boolean {
    const others = this.#servers.filter((peer) => peer !== this.#host.self && this.isUp(peer))
    return others.filter((peer) => !this.#isResponsive(peer)).length > others.length / 2
  }

  steadinessOf (peer: string): Steadiness {
    return this.#host.steadinessOf?.(peer) ?? 'steady'
  }

  /** Returns false for a pin with factor -1, because every steady server holds it. */
  lacksSteadyHolder ({ allocations }: PinJson): boolean {
    return allocations !== null && allocations.length > 0
      && allocations.every((peer) => this.steadinessOf(peer) !== 'steady')
  }

  /** Returns a string that changes when a holder becomes steady, or ceases to be. */
  steadinessSummary (): string {
    return [...this.loads.keys()].filter((peer) => this.steadinessOf(peer) !== 'steady').sort().join()
  }

  isOnline (peer: string): boolean {
    return this.peers.get(peer)?.online === true
  }

  /** Returns true if the peer is online, its storage works, and its last status request did not go unanswered. */
  isUp (peer: string): boolean {
    return this.isOnline(peer) && this.peers.get(peer)?.storageFailed !== true
      && this.statuses.failures.get(peer) !== 'silent'
  }

  /** Returns true if a peer is down, and is not just a portable server that is away. */
  #isLost (peer: string): boolean {
    return !this.isUp(peer) && this.peers.get(peer)?.excuse !== 'away'
  }

  #isLeaving (peer: string): boolean {
    return this.draining.has(peer) || this.#strangers.has(peer)
  }

  #isResponsive (peer: string): boolean {
    return this.isUp(peer) && !this.statuses.failures.has(peer)
  }

  #stateOf (peer: string, problem: Problem | undefined, grace: number): ReplicaState {
    if (!this.isUp(peer)) return this.downtime.of(peer) >= grace ? 'unreachable' : 'pending'
    if (!this.#isResponsive(peer)) return 'unverified'
    if (problem === undefined || problem.kind === 'outdated') return 'healthy'
    const deadline = problem.kind === 'fetching'
      ? this.statuses.stalledSince(peer, problem) + this.#timing.day
      : problem.erredAt + grace
    return problem.kind === 'full' || this.#refreshedAt >= deadline ? 'failed' : 'pending'
  }
}
