/** Combines pings, downtime and status responses into the states of replicas, which are the input of `plan`. */
import type { PinJson } from '../pin/pin-json.ts'
import { Downtime } from './downtime.ts'
import type { PeerFacts, PeerPresence, ReconcilerHost, ReportHost } from './host.ts'
import { type Layout, layoutOf } from './placement.ts'
import type { Replica, ReplicaState } from './plan.ts'
import { type Problem, StatusLog } from './status-log.ts'
import type { Timing } from './timing.ts'

/** A replica that the reconciler has added, and that is not complete yet. */
export interface Transfer {
  readonly pin: PinJson
  readonly peer: string
  readonly replaces: string | undefined
}

/** Without a reconciler, no peer is draining and no replica is audited. */
type Host<Peer extends PeerPresence> =
  & ReportHost<Peer>
  & Partial<Pick<ReconcilerHost, 'draining' | 'audit' | 'isAccepted'>>

export class ClusterView<Peer extends PeerPresence = PeerPresence> {
  readonly #host: Host<Peer>
  readonly #timing: Timing
  readonly statuses: StatusLog
  readonly downtime: Downtime
  peers: ReadonlyMap<string, Peer> = new Map()
  draining: ReadonlySet<string> = new Set()
  /** The number of pins allocated to each holder. */
  loads = new Map<string, number>()
  /** The number of allocations, without those beyond a pin's maximum. */
  total = 0
  /** The servers, which all hold the pins with factor -1. */
  #servers: readonly string[] = []
  /** With rewards, the known peers and holders that are neither admitted nor trusted. They are treated as draining. */
  #strangers: ReadonlySet<string> = new Set()
  #refreshedAt = 0
  /** How long the local peer has been connected to another server, or undefined if it is not. */
  connectedFor: number | undefined

  constructor (host: Host<Peer>, timing: Timing) {
    this.#host = host
    this.#timing = timing
    this.statuses = new StatusLog(host)
    this.downtime = new Downtime(timing)
  }

  get servers (): readonly string[] {
    return this.#servers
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
    this.#refreshedAt = now
    this.connectedFor = isConnected ? (this.connectedFor ?? 0) + elapsed : undefined
    if (!isConnected) return
    this.downtime.advance(elapsed, new Set([...this.#servers, ...this.loads.keys()]), (peer) => this.isUp(peer))
  }

  /** Returns the holders of a pin. For factor -1, returns the two servers that are most likely to have it. */
  holdersOf ({ cid, allocations, replication_factor_min: min }: PinJson): readonly string[] {
    if (min >= 0) return allocations ?? []
    const problems = this.statuses.problemsOf(cid)
    const holders: string[] = []
    for (const peer of this.#servers) {
      const isSound = this.#isResponsive(peer) && problems?.has(peer) !== true
      if (isSound && this.#host.audit?.(peer, cid) !== 'failed' && holders.push(peer) === 2) break
    }
    return holders
  }

  /** Returns the number of healthy replicas below which a pin is under-replicated. */
  minimumOf ({ replication_factor_min: min }: PinJson): number {
    return min < 0 ? Math.min(2, this.#servers.length) : min
  }

  /**
   * Returns the replicas of a pin. `responders` are the holders that have just responded to a request for it. Without
   * them, every reachable holder is assumed to repeat its last response, which predicts a decision without requests.
   */
  replicasOf (pin: PinJson, responders?: ReadonlySet<string>): readonly Replica[] {
    const { grace, shortGrace } = this.#timing
    const replicas = [...new Set(this.holdersOf(pin))].map((peer) => this.replica(pin.cid, peer, grace, responders))
    const healthy = replicas.filter(({ state, draining }) => state === 'healthy' && !draining).length
    return healthy > 1 ? replicas : replicas.map(({ peer }) => this.replica(pin.cid, peer, shortGrace, responders))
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
      abandoned: state === 'unreachable' && this.downtime.of(peer) >= this.#timing.week
    }
  }

  layout (this: ClusterView<PeerFacts>, transfers: readonly Transfer[]): Layout {
    const incoming = Map.groupBy(transfers, ({ peer }) => peer)
    const outgoing = Map.groupBy(transfers, ({ replaces }) => replaces)
    const peers = Array.from(this.peers, ([id, peer]) => ({
      ...peer,
      responsive: this.#isResponsive(id),
      leaving: this.draining.has(id) || (!this.isUp(id) && this.downtime.of(id) >= this.#timing.grace),
      stable: this.downtime.isStable(id),
      load: this.loads.get(id) ?? 0,
      incoming: incoming.get(id)?.length ?? 0,
      outgoing: outgoing.get(id)?.length ?? 0
    }))
    return layoutOf(peers, this.total)
  }

  /** Returns the peers that receive a status request in each scan: the online servers, and other peers with pins. */
  polled (): readonly string[] {
    return [...this.peers.values()].filter(({ id, online, light }) =>
      online && (!(light || this.#strangers.has(id)) || this.loads.has(id))
    )
      .map(({ id }) => id)
  }

  /** Returns the peers whose replicas are in order, unless a problem is recorded for the pin. */
  sound (): ReadonlySet<string> {
    return new Set([...this.peers.keys()].filter((peer) => this.#isResponsive(peer) && !this.#isLeaving(peer)))
  }

  /** Returns the peers that pins depend on and that are down. Pins with factor -1 need any two servers. */
  offline (isUp = (peer: string) => this.isUp(peer), servers = this.#servers): readonly string[] {
    const needed = servers.filter(isUp).length < 2 ? servers : []
    return [...new Set([...this.loads.keys(), ...needed])].filter((peer) => !isUp(peer))
  }

  /** Returns true if most of the other servers that respond refuse this peer's status requests. */
  isMostlyRefused (): boolean {
    const others = this.#servers.filter((peer) => peer !== this.#host.self && this.isUp(peer))
    return others.filter((peer) => !this.#isResponsive(peer)).length > others.length / 2
  }

  isOnline (peer: string): boolean {
    return this.peers.get(peer)?.online === true
  }

  /** Returns true if the peer is online, and its last status request did not go unanswered. */
  isUp (peer: string): boolean {
    return this.isOnline(peer) && this.statuses.failures.get(peer) !== 'silent'
  }

  #isLeaving (peer: string): boolean {
    return this.draining.has(peer) || this.#strangers.has(peer)
  }

  #isResponsive (peer: string): boolean {
    return this.isOnline(peer) && !this.statuses.failures.has(peer)
  }

  #stateOf (peer: string, problem: Problem | undefined, grace: number): ReplicaState {
    if (!this.isUp(peer)) return this.downtime.of(peer) >= grace ? 'unreachable' : 'pending'
    if (!this.#isResponsive(peer)) return 'unverified'
    if (problem === undefined || problem.kind === 'outdated') return 'healthy'
    const deadline = problem.kind === 'error' ? problem.erredAt + grace : problem.since + this.#timing.day
    return problem.kind === 'full' || this.#refreshedAt >= deadline ? 'failed' : 'pending'
  }
}
