/** Keeps every pin at its replication factor. It adds replicas before it removes any, and it never removes a pin. */
import { TokenBucket } from '../../../base/async/token-bucket.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { confirmationLifetime, restAfter, type Timing, timingFor } from '../../../cluster/holders/timing.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { conflictOf } from '../../../pinset/consensus/conflicts.ts'
import { ClusterView, type Transfer } from './cluster-view.ts'
import type { Findings } from './health.ts'
import type { PeerFacts, ReconcilerHost } from './host.ts'
import { PinSizes } from './pin-sizes.ts'
import type { Layout } from './placement.ts'
import {
  addedBy,
  type Change,
  type Decision,
  type Demand,
  isMovable,
  plan,
  removedBy,
  type Replica,
  reserve
} from './plan.ts'
import { RecentRemovals } from './recent-removals.ts'
import type { PinReplication, ReplicationState } from './report.ts'
import { needsReplicas, Scanner } from './scanner.ts'

export interface ReconcilerOptions {
  /** How long a holder may be offline or in error before it is replaced, in ms. @default 3_600_000 */
  readonly gracePeriod?: number | undefined
  /** @default false */
  readonly rebalance?: boolean | undefined
  /** Called after each write. `restore` means that an overwritten edit was written again. */
  readonly onWrite?: ((rule: WriteRule, cid: string) => void) | undefined
}

export type WriteRule = Change['rule'] | 'restore'

/** Returns the active reconciler: the trusted candidate with the lowest peer ID. */
export const activeAmong = (
  peers: Iterable<Pick<PeerFacts, 'id' | 'online' | 'light' | 'trusted' | 'candidate'>>
): string | undefined =>
  [...peers].filter(({ online, trusted, candidate, light }) => online && trusted && candidate && !light)
    .map(({ id }) => id).sort()[0]

const writesPerSecond = 100
/** The number of pins that are confirmed in one round of requests, and then written together. */
const batchSize = 100

export class Reconciler {
  readonly timing: Timing
  /** The number of lost replicas whose replacement is complete. */
  repaired = 0
  readonly #host: ReconcilerHost
  readonly #rebalance: boolean
  readonly #onWrite: ReconcilerOptions['onWrite']
  readonly #view: ClusterView<PeerFacts>
  readonly #scanner: Scanner
  readonly #sizes: PinSizes
  readonly #writes: TokenBucket
  readonly #removals: RecentRemovals
  #transfers: Transfer[] = []
  /** The CIDs that probably need a write, most urgent first. */
  #backlog: string[] = []
  /** The CIDs that wait for a transfer to end. */
  #waiting: string[] = []
  /** The CIDs that wait for their holders to check their blocks. */
  #checking: string[] = []
  /** The CIDs whose content no holder can supply, but another server has. */
  #located: ReadonlySet<string> = new Set()
  #findings: Findings | undefined
  /** The result of `ClusterView.summary` at the last scan. A change in it triggers a new scan. */
  #presence: string | undefined
  /** The inputs and the time of the last scan of the pinset, if it found nothing to do. */
  #idle: { readonly inputs: string, readonly at: number } | undefined
  #active: string | undefined
  #scannedAt = -Infinity
  #restsUntil = -Infinity
  #isScanRequested = false
  #pausedAt = -Infinity
  #currentAt: number
  #isRefused = false
  /**
   * The result of `host.hasGap()`. It is cached because every decision reads it, and computing it iterates over all
   * missing changes.
   */
  #hasGap = false

  constructor (host: ReconcilerHost, { gracePeriod = 3_600_000, rebalance = false, onWrite }: ReconcilerOptions = {}) {
    this.timing = timingFor(gracePeriod)
    this.#host = host
    this.#rebalance = rebalance
    this.#onWrite = onWrite
    this.#view = new ClusterView(host, this.timing)
    this.#scanner = new Scanner(host, this.#view, this.timing)
    this.#sizes = new PinSizes(host, this.#view)
    this.#removals = new RecentRemovals(host, this.timing)
    this.#writes = new TokenBucket({ perSecond: writesPerSecond, burst: 1 }, () => host.monotonic())
    this.#currentAt = host.monotonic()
  }

  /** Whether this peer's ping should announce it as a candidate. A peer that cannot do the work makes way. */
  get isCandidate (): boolean {
    const isStuck = !this.#isWorkable() && this.#host.monotonic() - this.#currentAt >= this.timing.pause
    return this.#host.mayReconcile() && !this.#isRefused && !isStuck && !this.#hasSuccessor()
  }

  /** The active reconciler as of the last tick. */
  get active (): string | undefined {
    return this.#active
  }

  /**
   * True while this peer is the active reconciler, but has paused the removal of replicas. Removals resume with the
   * first scan after `timing.pause` has passed.
   */
  get isPaused (): boolean {
    return this.#active === this.#host.self && this.#scannedAt - this.#pausedAt < this.timing.pause
  }

  /** The result of the last scan. Undefined before the first one, and unless this peer is active. */
  get findings (): Findings | undefined {
    return this.#findings
  }

  /** The replicas that were added and are not complete yet. */
  get transfers (): readonly Transfer[] {
    return this.#transfers
  }

  /** The number of pins that probably need a write. */
  get queued (): number {
    return this.#backlog.length + this.#waiting.length + this.#checking.length
  }

  downtimeOf (peer: string): number {
    return this.#view.downtime.of(peer)
  }

  list (state: ReplicationState, options: AbortOptions = {}): AsyncIterable<PinReplication> {
    const layout = this.#layout()
    const { visit } = this.#sizes.scan(false, () => false, options)
    return this.#scanner.list(state, {
      ...options,
      prepare: visit,
      decide: (pin, replicas) => this.#decide(pin, replicas, layout)
    })
  }

  /** Makes the next tick scan, or a later one if a scan has just ended. Returns false in the latter case. */
  requestScan (): boolean {
    this.#isScanRequested = true
    return this.#isScanWanted()
  }

  /** Pauses removals. Must be called whenever a marked element from another peer is merged. */
  sawOtherReconciler (): void {
    this.#pausedAt = this.#host.monotonic()
  }

  /** Does the work that is due. Must be called every `timing.tick` ms on every server. Calls must not overlap. */
  async tick (options: AbortOptions = {}): Promise<void> {
    this.#refresh()
    const now = this.#host.monotonic()
    this.#removals.expire()
    if (this.#findings !== undefined && this.#view.differsFrom(this.#presence)) this.#isScanRequested = true
    if (now - this.#scannedAt >= this.timing.scan || this.#isScanWanted()) await this.#scan(options)
    await this.#pollTransfers(options)
    this.#backlog.unshift(...this.#checking.splice(0, batchSize))
    const nextScan = this.#host.monotonic() + this.timing.scan
    while (this.#backlog.length > 0 && this.#mayWrite() && this.#host.monotonic() < nextScan) {
      await this.#reconcile(this.#backlog.splice(0, batchSize), options)
      if (this.#isScanWanted()) break
    }
  }

  #isScanWanted (): boolean {
    return this.#isScanRequested && this.#host.monotonic() >= this.#restsUntil
  }

  #refresh (): void {
    const { self } = this.#host
    this.#view.refresh()
    this.#hasGap = this.#host.hasGap?.() === true
    if (this.#isWorkable()) this.#currentAt = this.#host.monotonic()
    const candidate = this.isCandidate
    const active = activeAmong(
      Array.from(this.#view.peers.values(), (peer) => peer.id === self ? { ...peer, trusted: true, candidate } : peer)
    )
    if (active === self && this.#active !== self) {
      this.#pausedAt = this.#host.monotonic()
      this.#scannedAt = -Infinity
    }
    if (active !== self) {
      ;[this.#transfers, this.#backlog, this.#waiting, this.#checking] = [[], [], [], []]
      this.#findings = undefined
    }
    this.#active = active
  }

  /** Returns true if this peer lags or is portable, and another candidate is better suited. */
  #hasSuccessor (): boolean {
    const { peers, isLagging } = this.#view
    const others = isLagging || peers.get(this.#host.self)?.portable === true ? [...peers.values()] : []
    return activeAmong(others.filter(({ lag, portable }) => lag === undefined && (isLagging || portable !== true)))
      !== undefined
  }

  /**
   * Returns true if the pinset is current enough for repair. A gap in its history is tolerated, because it could
   * otherwise stop repair for good. The missing change may matter, so `#mayRemove` forbids removals during a gap.
   */
  #isWorkable (): boolean {
    return this.#host.isCurrent() || this.#host.hasGap?.() === true
  }

  #mayWrite (): boolean {
    return this.#active === this.#host.self && this.isCandidate && this.#isWorkable()
      && (this.#view.connectedFor ?? -1) >= this.timing.scan
  }

  #mayRemove (): boolean {
    return this.#host.monotonic() - this.#pausedAt >= this.timing.pause && !this.#hasGap
  }

  async #scan (options: AbortOptions): Promise<void> {
    const view = this.#view
    const started = this.#scannedAt = this.#host.monotonic()
    this.#isScanRequested = false
    // A refused candidate keeps sending requests, to notice when they are accepted again.
    if (this.#active !== this.#host.self && !this.#isRefused) return view.statuses.clear()
    await view.poll(this.#host, options)
    this.#isRefused = view.isMostlyRefused()
    this.#refresh()
    if (this.#active !== this.#host.self) return
    // In a small cluster, a former holder may be the only peer that a repair can use.
    if ((this.#findings?.blocked['no eligible peer'] ?? 0) > 0) {
      await this.#removals.forgetApplied((peer) => view.isOnline(peer), options)
    }
    const pollTime = this.#host.monotonic() - started
    const workTime = await this.#scanPinset(options)
    this.#presence = view.summary()
    this.#restsUntil = this.#host.monotonic() + restAfter(pollTime + workTime)
  }

  /**
   * Returns the scan's `workTime`. While nothing changes in a healthy cluster, the pinset is read only once per grace
   * period, for the daily checks.
   */
  async #scanPinset (options: AbortOptions): Promise<number> {
    const view = this.#view
    const at = this.#host.monotonic()
    const layout = this.#layout()
    const { targets, underused, overused } = layout
    const balance = this.#rebalance ? [targets.map(({ id }) => id), underused.map(({ id }) => id), [...overused]] : []
    const peers = [...view.sound(), view.steadinessSummary(), ...balance]
    const inputs = [this.#host.pinsetVersion(), this.#mayRemove(), view.isLagging, ...peers].join(' ')
    const isQuiet = !view.statuses.hasProblems && view.draining.size === 0 && this.#host.audit === undefined
    if (
      isQuiet && this.#findings !== undefined && this.#idle?.inputs === inputs && at - this.#idle.at < this.timing.grace
    ) {
      this.#findings = { ...this.#findings, scannedAt: this.#host.clock.now() }
      return 0
    }
    const mayRebalance = (pin: PinJson): boolean => this.#rebalance && isMovable(pin, layout, this.#sizes.weightOf(pin))
    const sizes = this.#sizes.scan(this.#rebalance && this.#idle?.inputs !== inputs, mayRebalance, options)
    const lost: PinJson[] = []
    let lostCount = 0
    const { findings, backlog, workTime } = await this.#scanner.scan({
      ...options,
      requests: this.#host,
      prepare: sizes.visit,
      decide: (pin, replicas) => {
        const decision = this.#decide(pin, replicas, layout)
        if (decision?.rule !== 'blocked' || decision.reason !== 'no source') return decision
        // Keep a random sample (reservoir sampling) of the pins that no holder can supply. Only the sample is searched
        // for on other servers, and the randomness gives every such pin a turn eventually.
        const place = lostCount++ < batchSize ? lost.length : Math.floor(this.#host.random() * lostCount)
        if (place < batchSize) lost[place] = pin
        return decision
      },
      mayRebalance
    })
    const isSized = sizes.end()
    const isIdle = isQuiet && backlog.length + findings.offline.size + findings.counts.under_replicated === 0
    this.#idle = isIdle && isSized ? { inputs, at } : undefined
    this.#findings = findings
    this.#located = await (lost.length > 0 ? this.#host.locate?.(lost, options) : undefined) ?? new Set()
    this.#backlog = [...this.#located, ...backlog]
    this.#waiting = []
    this.#checking = []
    return workTime
  }

  /** Checks the unfinished transfers, and queues the pins of those that have ended. */
  async #pollTransfers (options: AbortOptions): Promise<void> {
    if (this.#transfers.length === 0) return
    const view = this.#view
    const stateOf = ({ pin, peer }: Transfer): Replica['state'] => view.replica(pin.cid, peer, this.timing.grace).state
    const isPending = (transfer: Transfer): boolean => stateOf(transfer) === 'pending'
    await view.statuses.check(
      this.#host,
      this.#transfers.filter((each) => isPending(each) && view.isOnline(each.peer)),
      options
    )
    const ended = this.#transfers.filter((transfer) => !isPending(transfer))
    if (ended.length === 0) return
    this.repaired += ended.filter((transfer) => transfer.isRepair && stateOf(transfer) === 'healthy').length
    this.#transfers = this.#transfers.filter(isPending)
    this.#backlog = [...new Set([...ended.map(({ pin }) => pin.cid), ...this.#waiting.splice(0), ...this.#backlog])]
  }

  /** Confirms the replicas of these pins, and writes the changes. */
  async #reconcile (cids: readonly string[], options: AbortOptions): Promise<void> {
    const view = this.#view
    const current: PinJson[] = []
    for (const cid of cids) {
      const elements = await this.#host.elements(cid, options)
      const pin = elements[0]?.pin
      if (pin === undefined) continue
      const conflict = conflictOf(elements)
      if (conflict?.kind === 'overwritten') {
        await this.#pace(1, options)
        if (this.#mayWrite() && await this.#host.write(conflict.restored, pin, options)) this.#onWrite?.('restore', cid)
      } else if (needsReplicas(pin, this.#host.clock.now())) current.push(pin)
    }
    await this.#sizes.load(current, options)
    let layout = this.#layout()
    const pins = current.filter((pin) => {
      const rule = this.#decide(pin, view.replicasOf(pin), layout)?.rule
      if (rule === 'wait') this.#waiting.push(pin.cid)
      return rule !== undefined && rule !== 'blocked' && rule !== 'wait'
    })
    if (pins.length === 0) return
    const askedAt = this.#host.monotonic()
    const responders = await view.statuses.check(
      this.#host,
      pins.flatMap((pin) => view.holdersOf(pin).filter((peer) => view.isOnline(peer)).map((peer) => ({ pin, peer }))),
      options
    )
    this.#refresh()
    if (this.#host.monotonic() - askedAt > confirmationLifetime) return
    if (!this.#mayWrite()) return void this.#backlog.unshift(...pins.map(({ cid }) => cid))
    layout = this.#layout()
    const { names } = this.#sizes
    // The writes run concurrently, so that the consensus can commit them together.
    const writes = await Promise.allSettled(pins.flatMap((pin) => {
      const replicas = view.replicasOf(pin, responders.get(pin.cid) ?? new Set())
      const decision = this.#decide(pin, replicas, layout)
      if (decision?.rule === 'wait') this.#waiting.push(pin.cid)
      if (decision === undefined || !('allocations' in decision)) return []
      reserve(layout, this.#demandOf(pin), replicas, decision)
      // Record the decision before it is written, so that other versions of the name in this batch follow it.
      names.allocate(pin, decision.allocations)
      return this.#write(pin, replicas, decision, askedAt, options)
    }))
    await this.#pace(writes.length, options)
    for (const write of writes) if (write.status === 'rejected') throw write.reason
  }

  #layout (): Layout {
    return this.#view.layout(this.#transfers, this.#sizes)
  }

  #demandOf (pin: PinJson): Demand {
    const min = pin.replication_factor_min < 0 ? -1 : this.#view.minimumOf(pin)
    const max = Math.max(min, pin.replication_factor_max)
    const sizes = this.#sizes
    return { min, max, size: sizes.sizeOf(pin), weight: sizes.weightOf(pin), name: sizes.names.demandOf(pin) }
  }

  #decide (pin: PinJson, replicas: readonly Replica[], layout: Layout): Decision | undefined {
    return plan(this.#demandOf(pin), replicas, layout, {
      mayRemove: this.#mayRemove(),
      rebalance: this.#rebalance,
      wasRemoved: (peer) => this.#removals.has(pin.cid, peer) || this.#host.declines?.(peer, pin) === true,
      hasOtherSource: this.#located.has(pin.cid),
      random: this.#host.random
    })
  }

  async #pace (writes: number, options: AbortOptions): Promise<void> {
    const delay = this.#writes.spend(writes)
    if (delay > 0) await this.#host.clock.sleep(delay, options)
  }

  /** Returns true if the holders that a removal relies on have just shown that they have the blocks. */
  async #hasEvidence (
    cid: string,
    before: readonly Replica[],
    change: Change,
    options: AbortOptions
  ): Promise<boolean> {
    const kept = before.filter(({ peer, confirmed, draining, unproven }) =>
      confirmed && !draining && !unproven && change.allocations.includes(peer)
    )
    // Ask the newest holder (the last one) first, because its recent fetch may still count as a check of its blocks.
    const leaving = removedBy(change, before).map(({ peer }) => peer)
    const result = await this.#host.verify(cid, kept.map(({ peer }) => peer).toReversed(), options, leaving)
    if (result === 'checking') this.#checking.push(cid)
    return result === 'confirmed'
  }

  /** Writes a change and accounts for it, so that later decisions see its effect before the next scan. */
  async #write (
    old: PinJson,
    before: readonly Replica[],
    change: Change,
    askedAt: number,
    options: AbortOptions
  ): Promise<void> {
    const { rule, allocations, replaces } = change
    if (rule === 'remove' || rule === 'trim') {
      if (!await this.#hasEvidence(old.cid, before, change, options)) return
      const isValid = this.#host.monotonic() - askedAt <= confirmationLifetime && this.#mayWrite() && this.#mayRemove()
      if (!isValid) return void this.#checking.push(old.cid)
    }
    const pin = { ...old, allocations }
    if (!await this.#host.write(pin, old, options)) return
    const { statuses, downtime } = this.#view
    const weight = this.#sizes.weightOf(old)
    const max = pin.replication_factor_max
    this.#onWrite?.(rule, pin.cid)
    this.#view.total += weight * (Math.min(allocations.length, max) - Math.min(before.length, max))
    for (const { peer, state, outOfSpace } of removedBy(change, before)) {
      this.#sizes.count(old, peer, -1)
      statuses.forget(pin.cid, peer)
      this.#removals.add(pin.cid, peer, state === 'failed' && !outOfSpace)
      // Count the failure against the peer only now that others have the content, which proves that it was available.
      if (state === 'failed') downtime.failed(peer)
    }
    const isRepair = rule === 'repair' && !before.some(({ draining, state }) => draining && state === 'healthy')
    for (const peer of addedBy(change, before)) {
      this.#sizes.count(old, peer, 1)
      statuses.note(pin.cid, peer, 'fetching')
      this.#transfers.push({ pin, peer, replaces, weight, isRepair })
    }
  }
}
