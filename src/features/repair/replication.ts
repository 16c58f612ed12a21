/**
 * The replication service of a server: runs the reconciler, provides the report and its gauge, and raises the alert.
 */
import type { CID } from 'multiformats/cid'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import { CodedError } from '../../base/error-codes.ts'
import { FollowerModeError, InvalidValueError } from '../../base/errors.ts'
import type { ReplicationComponents, ReplicationService } from '../../cluster/assembly/replication-service.ts'
import { statusRequests } from '../../cluster/holders/status-requests.ts'
import { type Timing, timingFor } from '../../cluster/holders/timing.ts'
import { SpaceLedger } from '../../cluster/pins/space-ledger.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import { conflictOf } from '../../pinset/consensus/conflicts.ts'
import { AvailabilityWatch } from './availability-watch.ts'
import { CopyChecker } from './copy-checker.ts'
import { Drains } from './drains/drains.ts'
import type { BlockedPin } from './drains/status.ts'
import { InventoryService } from './inventory-service.ts'
import { HistoryGaps } from './lag/history-gaps.ts'
import { LagWatch } from './lag/lag-watch.ts'
import { PinsetLoss } from './lag/pinset-loss.ts'
import { PeerHost } from './peer-host.ts'
import { Absences } from './portable/absences.ts'
import { everywhereMinimum } from './reconciler/assessment.ts'
import type { PeerAvailability } from './reconciler/availability.ts'
import type { Reconciler } from './reconciler/reconciler.ts'
import { pinReplicationJson, replicationJson } from './reconciler/report-json.ts'
import type {
  NamedPeer,
  PeerPins,
  PinReplication,
  ReplicationCaveat,
  ReplicationReport,
  ReplicationState
} from './reconciler/report.ts'
import { isOutdated, replicationCaveats, replicationStates } from './reconciler/report.ts'
import { Reporter, type ReporterFindings } from './reconciler/reporter.ts'
import { Survey } from './reconciler/survey.ts'
import { Repair } from './repair.ts'
import { ReplicationWarnings } from './replication-warnings.ts'
import { caveatReason, whyNotSafe } from './safety.ts'

/** The number of ping intervals after the start in which a holder that appears offline may just not have pinged yet. */
const startupPings = 3
/** How long a periodic check may take before the result of the previous one expires, in ms. */
const allowedCheckTime = 60_000

const blockedCodes = {
  'no source': 'no_source',
  'no eligible peer': 'no_eligible_peer',
  'too many failed replicas': 'too_many_failures'
} as const

const outdatedError = (): Error =>
  new CodedError('this machine lacks changes of the pinset. Run the command on another server', {
    errorCode: 'conflict'
  })

export class Replication implements ReplicationService {
  readonly absences: Absences
  readonly drains: Drains
  readonly copies: CopyChecker
  readonly gaps: HistoryGaps
  readonly inventory: InventoryService
  readonly lagWatch: LagWatch
  readonly pinsetLoss: PinsetLoss
  readonly space: SpaceLedger
  readonly #availability: AvailabilityWatch
  readonly #components: ReplicationComponents
  readonly #timing: Timing
  readonly #tasks: TaskGroup
  readonly #host: PeerHost
  readonly #reporter: Reporter
  readonly #repair: Repair | undefined
  readonly #warnings: ReplicationWarnings
  #startedAt = Infinity
  /** True once every member that was known during the start has sent a ping, or counts as offline. */
  #hasMetMembers = false
  /** The report of the last periodic check, and the monotonic time of its expiry. Undefined if that check failed. */
  #checked: { readonly report: ReplicationReport, readonly expiresAt: number } | undefined
  /** The result of the last request for the report of another peer. */
  #fetched: { readonly from: string, readonly at: number, readonly report: ReplicationReport | undefined } | undefined

  constructor (components: ReplicationComponents) {
    this.lagWatch = new LagWatch(components)
    const { replicationGracePeriod, followerMode } = components.options
    this.#components = components
    this.#tasks = new TaskGroup(components)
    this.#timing = timingFor(replicationGracePeriod)
    this.drains = new Drains({
      ...components,
      lacksChanges: async () => {
        // Check again before reporting lag, because the changes may have arrived since the last periodic check.
        if (this.lagWatch.lag !== undefined) await this.lagWatch.check()
        return this.lagWatch.lag !== undefined
      },
      reconciler: {
        active: () => this.active,
        blocked: (options) => this.#blocked(options),
        hasGap: () => this.gaps.overdue > 0,
        isPaused: async () => this.active !== undefined && (await this.#report(false)).removalsPaused === true,
        requestScan: () => this.requestScan()
      }
    })
    this.#warnings = new ReplicationWarnings(components, this.#timing)
    this.copies = new CopyChecker(components)
    this.pinsetLoss = new PinsetLoss({ ...components, hasCaughtUp: () => this.lagWatch.hasCaughtUp })
    this.space = new SpaceLedger(components)
    this.gaps = new HistoryGaps(components, this.#timing)
    this.#availability = new AvailabilityWatch(components)
    const absences = this.absences = new Absences(components)
    const host = this.#host = new PeerHost({
      ...components,
      absences,
      draining: () => this.drains.draining(),
      steadinessOf: followerMode ? undefined : (peer) => this.#availability.availability.steadinessOf(peer),
      isStarting: () => this.#isStarting()
    })
    const requests = statusRequests(components)
    // In a large cluster, only hubs poll the members. Any other peer proceeds as if it were not trusted.
    const mayAsk = (peer: string): boolean => components.scale.pollsMembers || peer === host.self
    const survey = new Survey(host.survey, this.#timing, this.#tasks.signal, {
      unfinished: async (peer, ...rest) => mayAsk(peer) ? await requests.unfinished(peer, ...rest) : 'refused',
      statuses: async (peer, ...rest) => mayAsk(peer) ? await requests.statuses(peer, ...rest) : 'refused'
    })
    this.#reporter = new Reporter(
      followerMode ? undefined : survey,
      new Survey(host.survey, this.#timing, this.#tasks.signal)
    )
    this.inventory = new InventoryService(
      {
        ...components,
        survey,
        absences,
        caveats: (wasLagging) => this.#caveats(wasLagging),
        checkPinset: async () => await this.#checkPinset()
      },
      host,
      this.#timing,
      this.#tasks.signal
    )
    this.#repair = followerMode ? undefined : new Repair(components, host)
  }

  /**
   * The number of pins in each state at the last periodic check. Undefined until the pings of other peers have had time
   * to arrive, after a failed check, and while the report comes from a peer that lags.
   */
  get counts (): ReplicationReport['counts'] | undefined {
    const report = this.#checked?.report
    return report === undefined || isOutdated(report) ? undefined : report.counts
  }

  /** The number of items without a steady holder at the last periodic check. Undefined whenever `counts` is. */
  get withoutSteadyHolder (): number | undefined {
    return this.counts && this.#checked?.report.items?.withoutSteadyHolder
  }

  get minimumOfAll (): number {
    const { presence, isAccepted } = this.#host
    return everywhereMinimum(presence(), isAccepted)
  }

  isSteady (peer: string): boolean {
    return this.#availability.availability.steadinessOf(peer) === 'steady'
  }

  /** Returns the record of a peer. Returns undefined without repair, because placement then ignores it. */
  availabilityOf (peer: string): PeerAvailability | undefined {
    return this.#repairMode() === 'on' ? this.#availability.availability.of(peer) : undefined
  }

  /** The peer ID of the active reconciler, if there is one. */
  get active (): string | undefined {
    return this.#host.active()
  }

  /** Serves the requests that other peers forward. They are never forwarded again. */
  get handlers (): RpcHandlers {
    const list = (state: ReplicationState, options: AbortOptions): AsyncIterable<PinReplication> =>
      this.#ownList(state, options)
    return {
      ...this.inventory.handlers,
      'Replication.Drains': async (records) => await this.drains.exchange(records),
      'IPFSConnector.ExpectNoPin': async (roots) => {
        for (const root of roots) this.#components.connector.expectNoPin(root)
        return {}
      },
      'Replication.Gaps': async () => this.gaps.givenUp,
      'PinTracker.Check': async (request, call) => await this.copies.check(request, call),
      'Replication.Report': async (isFresh) => {
        const report = await this.#ownReport(isFresh)
        // Reject an outdated report, so that the caller makes its own. Returning it with a caveat is not enough,
        // because an earlier release would ignore the caveat.
        if (isOutdated(report)) throw outdatedError()
        return JSON.stringify(replicationJson.encode(report))
      },
      'Replication.Pins': async function* (states, { signal }) {
        for await (const wanted of states) {
          const state = replicationStates.find((each) => each === wanted)
          if (state === undefined) throw new InvalidValueError('state', 'unknown replication state')
          for await (const pin of list(state, { signal })) yield JSON.stringify(pin)
          return
        }
      }
    }
  }

  async start (): Promise<void> {
    const { options } = this.#components
    const interval = Math.max(this.#timing.tick, Math.min(options.monitorPingInterval, this.#timing.scan))
    await this.gaps.load()
    await this.lagWatch.start()
    await this.absences.start(this.#tasks, interval)
    await this.#availability.start(this.#tasks, this.#host.presence)
    this.#startedAt = this.#host.monotonic()
    this.#tasks.spawn('repair', async ({ signal }) => await this.#repair?.run(signal))
    this.#tasks.repeat('the replication check', interval, async () => {
      try {
        const report = await this.#check()
        this.#checked = report && { report, expiresAt: this.#host.monotonic() + interval + allowedCheckTime }
      } catch (error) {
        this.#checked = undefined
        throw error
      }
    })
  }

  async stop (): Promise<void> {
    await Promise.all([this.#tasks.stop(), this.lagWatch.stop(), this.#reporter.idle(), this.inventory.idle()])
    await this.#availability.save()
    await this.absences.save()
  }

  /**
   * Returns the replication report. It comes from the active reconciler or, if there is none, from the server that
   * queries the holders on behalf of all peers. With `isFresh`, a new scan is requested, but the last one is used if
   * the new one takes long. Without `isFresh`, the last periodic scan is used.
   */
  async report (isFresh = true): Promise<ReplicationReport> {
    return await this.#report(isFresh)
  }

  /**
   * Returns why the files are not known to be safe, or undefined if they are. It uses this peer's current state and the
   * report of the last periodic check, so it causes no scan and no request.
   */
  whyNotSafe (): string | undefined {
    const { consensus, clock } = this.#components
    if (consensus.trust.policy?.refusesSelf === true) return 'this machine has lost its access to the cluster'
    const reason = caveatReason(this.#caveats())
    if (reason !== undefined) return reason
    return this.#checked === undefined || this.#host.monotonic() > this.#checked.expiresAt
      ? 'the check of the copies has not finished'
      : whyNotSafe(this.#checked.report, clock.now())
  }

  /** Lists the pins in the given state, as `report` counts them. Rejects if the list would come from a lagging peer. */
  async *list (state: ReplicationState, { signal }: AbortOptions = {}): AsyncGenerator<PinReplication> {
    const from = this.#host.reporter()
    if (isOutdated(await this.report())) throw outdatedError()
    if (from === undefined || this.#fetched?.from !== from || this.#fetched.report === undefined) {
      return yield* this.#ownList(state, { signal })
    }
    const lines = this.#components.rpc.stream(peerIdFromText(from), 'Replication.Pins', [state], { signal })
    for await (const line of lines) yield pinReplicationJson.decode(parseJson(line), 'pin')
  }

  /** Makes this peer scan soon, if it is the active reconciler. */
  requestScan (): void {
    this.#repair?.reconciler.requestScan()
  }

  /** Removes a reappeared pin, which may be a shard. Returns undefined, and removes nothing, for any other CID. */
  async removeReappeared (cid: CID, { signal }: AbortOptions = {}): Promise<Pin | undefined> {
    const { consensus: { log }, options, acceptance } = this.#components
    if (options.followerMode) throw new FollowerModeError()
    await acceptance.require({ signal })
    const pin = await log.pinset.get(cid, { signal })
    if (conflictOf(await this.#host.elements(cid.toString(), { signal }))?.kind !== 'reappeared') return undefined
    const remove = async (): Promise<void> => await log.delete(cid, { signal, unlessChanged: pin })
    await this.#components.withdrawals.byUser(pin, undefined, remove, { signal })
    return pin
  }

  /**
   * Lists the blocked pins, unless the last scan found none. Polling a drain thus causes no scans while it runs well.
   */
  async *#blocked (options: AbortOptions): AsyncGenerator<BlockedPin> {
    if (this.active === undefined) return
    const report = await this.#report(false)
    if (isOutdated(report)) return
    for (const state of (['blocked', 'unverified'] as const).filter((each) => report.counts[each] > 0)) {
      for await (const { cid, reason } of this.list(state, options)) {
        if (state === 'blocked') yield { cid, code: reason && blockedCodes[reason], reason: reason ?? 'unknown' }
        else if (reason === undefined) yield { cid, code: 'status_refused', reason: 'a holder refuses status requests' }
      }
    }
  }

  async #report (isFresh: boolean): Promise<ReplicationReport> {
    const from = this.#host.reporter()
    const fetched = from === this.#host.self ? undefined : await this.#fetch(from, isFresh)
    return fetched === undefined ? await this.#ownReport(isFresh) : this.#adopt(fetched)
  }

  /**
   * Adds this peer's own state to a report from another server. If the report names an active reconciler, only the
   * caveat `pinset_lost` is added, if this peer has it. Otherwise the report gets all of this peer's caveats, this
   * peer's repair mode, and the number of changes that this peer is missing.
   */
  #adopt (report: ReplicationReport): ReplicationReport {
    const own = this.#caveats().filter((caveat) => report.reconciler === undefined || caveat === 'pinset_lost')
    const caveats = replicationCaveats.filter((caveat) => own.includes(caveat) || report.caveats.includes(caveat))
    if (report.reconciler !== undefined) return { ...report, caveats }
    return { ...report, caveats, repair: this.#repairMode(), missingChanges: this.gaps.overdue }
  }

  async #ownReport (isFresh: boolean): Promise<ReplicationReport> {
    await this.#checkPinset()
    const { active } = this
    if (isFresh && active === this.#host.self) await this.#repair?.scan()
    const reconciler = this.#repair?.reconciler
    return reconciler?.findings === undefined
      ? this.#present(await this.#reporter.findings(isFresh ? 0 : this.#timing.scan), active)
      : this.#present({ ...reconciler.findings, basis: 'statuses' }, this.#host.self, reconciler)
  }

  #ownList (state: ReplicationState, options: AbortOptions): AsyncIterable<PinReplication> {
    if (this.lagWatch.lag !== undefined) throw outdatedError()
    const reconciler = this.#repair?.reconciler
    return (reconciler?.findings === undefined ? this.#reporter : reconciler).list(state, options)
  }

  #repairMode (): ReplicationReport['repair'] {
    const { followerMode, replicationRepair } = this.#components.options
    return followerMode ? 'follower' : replicationRepair ? 'on' : 'off'
  }

  /**
   * Requests another peer's report. Periodic checks do so every minute, or every 5 minutes if the last request failed or
   * this peer is not a hub of its large cluster.
   */
  async #fetch (from: string | undefined, isFresh: boolean): Promise<ReplicationReport | undefined> {
    if (from === undefined) return undefined
    const [last, at, { signal }] = [this.#fetched, this.#host.monotonic(), this.#tasks]
    const maxAge = last?.report === undefined || !this.#components.scale.pollsMembers
      ? this.#timing.scan
      : this.#timing.scan / 5
    if (!isFresh && last?.from === from && at - last.at < maxAge) return last.report
    let report: ReplicationReport | undefined
    try {
      const text = await timedCall(this.#components, peerIdFromText(from), 'Replication.Report', isFresh, { signal })
      report = replicationJson.decode(parseJson(text), 'report')
      // The other server bases its report on pings if the holders refuse its status requests. The holders may still
      // accept requests from this peer, so discard that report and let this peer build its own.
      if (report.basis === 'pings') report = undefined
    } catch (error) {
      signal.throwIfAborted()
      this.#components.log.debug('failed to get the replication report of %s: %s', from, errorText(error))
    }
    this.#fetched = { from, at, report }
    return report
  }

  #present (
    { offline, draining, isOutdated: wasLagging, ...findings }: ReporterFindings,
    active: string | undefined,
    source?: Reconciler
  ): ReplicationReport {
    const { members, monitor } = this.#components
    const failed = new Set(this.#host.presence().flatMap(({ id, storageFailed }) => storageFailed === true ? id : []))
    const away = new Set(this.#host.presence().flatMap(({ id, excuse }) => excuse === 'away' ? id : []))
    const known = new Map(members().map((member) => [member.id.toString(), member]))
    const named = (id: string): NamedPeer => ({ id, name: known.get(id)?.name ?? '' })
    const ranked = (counts: Iterable<readonly [string, number]>): PeerPins[] =>
      Array.from(counts, ([id, pins]) => ({ ...named(id), pins })).sort((one, other) => other.pins - one.pins)
    const transfers = Map.groupBy(source?.transfers ?? [], ({ peer }) => peer)
    const behind = this.#host.presence().filter(({ lag }) => lag === 'behind')
      .map(({ id }) => ({ ...named(id), cause: monitor.latestPing(peerIdFromText(id))?.lagCause }))
    return {
      ...findings,
      ...behind.length > 0 && { behind },
      reconciler: active === undefined ? undefined : named(active),
      missingChanges: this.gaps.overdue,
      gracePeriod: this.#timing.grace,
      repair: this.#repairMode(),
      caveats: this.#caveats(wasLagging),
      offline: ranked(offline).map((peer) => ({
        ...peer,
        lastSeen: known.get(peer.id)?.lastSeen,
        downtime: source?.downtimeOf(peer.id),
        storageFailed: failed.has(peer.id) || undefined,
        away: away.has(peer.id) || undefined
      })),
      transfers: ranked(Array.from(transfers, ([id, { length }]) => [id, length])),
      removalsPaused: this.#repair?.reconciler?.isPaused === true || undefined,
      queued: source?.queued ?? 0,
      repaired: source?.repaired,
      draining: ranked(draining)
    }
  }

  /** Checks whether this peer's pinset lags or has lost changes, so that `#caveats` is up to date. */
  async #checkPinset (): Promise<void> {
    await this.lagWatch.check()
    await this.pinsetLoss.check()
  }

  #isStarting (): boolean {
    return this.#host.monotonic() - this.#startedAt < startupPings * this.#components.options.monitorPingInterval
  }

  /** Returns true until no member is awaited after the start. `Members` times that by itself, and may take longer. */
  #isMeetingMembers (): boolean {
    if (this.#isStarting()) return true
    this.#hasMetMembers ||= this.#components.members().every(({ state }) => state !== 'awaited')
    return !this.#hasMetMembers
  }

  /**
   * Returns the reasons why a result may be wrong. Pass `wasLagging` if the result was computed while this peer lagged:
   * it then gets `catching_up`, even if this peer has caught up since.
   */
  #caveats (wasLagging = false): readonly ReplicationCaveat[] {
    const others = this.#host.presence().filter(({ id, light }) => !light && id !== this.#host.self)
    const starting = this.#isMeetingMembers()
    const lag = this.lagWatch.lag?.state ?? (wasLagging ? 'catching_up' : undefined)
    const isAtHome = !this.absences.isPortable && others.every(({ excuse }) => excuse === 'away')
    const applies = {
      starting,
      isolated: !starting && !isAtHome && others.length > 0 && others.every(({ online }) => !online),
      syncing: lag !== undefined || !this.#components.freshness.permits('report'),
      catching_up: lag === 'catching_up',
      behind: lag === 'behind',
      pinset_lost: this.pinsetLoss.isActive
    }
    return replicationCaveats.filter((caveat) => applies[caveat])
  }

  /** Runs the periodic check. Returns its report, or undefined while this peer is starting. */
  async #check (): Promise<ReplicationReport | undefined> {
    this.inventory.expire()
    await this.gaps.update(this.#tasks)
    await this.pinsetLoss.check()
    if (this.#isStarting()) return undefined
    const report = await this.#report(false)
    if (this.#components.options.followerMode || isOutdated(report)) return report
    this.#warnings.alert(report)
    this.#warnings.warnWithoutRepair(report, this.#reporter.hasAllocations)
    return report
  }
}
