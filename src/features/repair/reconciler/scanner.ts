/** Scans the pinset to report its health, and to find the pins that need a write. */
import type { AbortOptions } from '../../../base/component.ts'
import { formatGoTime } from '../../../base/encoding/go/time.ts'
import type { StatusRequests } from '../../../cluster/holders/holder-status.ts'
import type { Timing } from '../../../cluster/holders/timing.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { conflictedPins, type ConflictSource } from '../../../pinset/consensus/conflicts.ts'
import { type Assessment, assessShards } from './assessment.ts'
import type { AssessedPart, ClusterView, ViewHost } from './cluster-view.ts'
import { type Findings, healthyCount, statesOf } from './health.ts'
import { healthy, ItemCounter, type Mark } from './item-counter.ts'
import type { Decision, Replica } from './plan.ts'
import type { PinReplication, ReplicationState } from './report.ts'

export interface AssessedPin {
  readonly pin: PinJson
  readonly assessment: Assessment
}

/** Receives the assessment of every pin, including the healthy ones and the roots of sharded content. */
export interface ScanObserver {
  begin: (view: ClusterView) => void
  /** Returns true if the peer has become a holder of the pin since the last scan. */
  isNew: (pin: PinJson, peer: string) => boolean
  add: (pins: readonly AssessedPin[], options: AbortOptions) => Promise<void>
  end: (options: AbortOptions) => Promise<void>
}

/** The options of a scan. Without `requests`, it relies on pings. Without `decide`, it plans no changes. */
export interface ScanOptions extends AbortOptions {
  /**
   * Used to request the status of individual replicas. The caller must already have polled the holders for their
   * unfinished pins.
   */
  readonly requests?: StatusRequests | undefined
  /** If false, the scan skips the routine checks of recent pins, and the daily check of each pin. @default true */
  readonly isRoutine?: boolean
  readonly observer?: ScanObserver | undefined
  /** Called with each chunk of the pinset, before `decide` receives its pins. */
  readonly prepare?: (chunk: readonly PinJson[]) => Promise<void>
  /** Applies `plan` to a pin. */
  readonly decide?: (pin: PinJson, replicas: readonly Replica[]) => Decision | undefined
  /** Returns true if rebalancing might change a pin whose replicas are all in order. */
  readonly mayRebalance?: (pin: PinJson) => boolean
}

export type ScanHost = ViewHost & ConflictSource

export interface ScanResult {
  readonly findings: Findings
  /** The CIDs that probably need a write, most urgent first. */
  readonly backlog: string[]
  /** The duration of the scan in ms, without its long waits. */
  readonly workTime: number
}

/** The maximum size of the backlog: as many pins as can be written between two scans. */
const maxBacklog = 30_000
/** The number of pins whose replicas are checked in one round of requests. */
const checkBatch = 5000
/** The day is divided into this many slots. A pin's CID selects the slot in which its replicas are checked. */
const slots = 288
/** The maximum number of offline holders that are listed for a pin. A pin with factor -1 can have thousands. */
const maxListedHolders = 100
/**
 * If a chunk of the pinset, or the end of a scan, takes this many ms, it has waited for a peer or an IPFS node. That time
 * must not lengthen the rest after the scan, because a holder that hangs would delay the scan that reports it.
 */
const longWait = 2000
const never = formatGoTime(undefined)

function slotOf (cid: string): number {
  let hash = 0
  for (let at = Math.max(0, cid.length - 6); at < cid.length; at++) hash = (hash * 31 + cid.charCodeAt(at)) % 1_000_003
  return hash % slots
}

/** The time in ms within which a new pin normally reaches its holders. */
export const propagationTime = 10_000

const isUnexpired = ({ expire_at: expiry }: PinJson, now: number): boolean =>
  expiry === never || Date.parse(expiry) > now

/**
 * Returns false for meta pins, which have no content, and for expired pins. The expiry of a shard or a cluster DAG is
 * ignored, because another root may still use it.
 */
export const needsReplicas = (pin: PinJson, now: number): boolean =>
  pin.type === 'pin' ? isUnexpired(pin, now) : pin.type !== 'meta-pin'

/** Returns true for the root of sharded content that has not expired. */
export const isLiveRoot = (pin: PinJson, now: number): boolean => pin.type === 'meta-pin' && isUnexpired(pin, now)

/**
 * Assesses the root of sharded content as a pin. Returns undefined unless the root has a problem that the separate
 * assessments of its parts do not show, such as a missing shard.
 */
function problemOfRoot (parts: readonly AssessedPart[]): Assessment | undefined {
  const short = parts.flatMap(({ assessment, isOwn }) => isOwn && assessment.state !== 'safe' ? assessment : [])
  return short.length === 0 ? undefined : assessShards(short)
}

const noMarks: readonly Mark[] = []

const hasFullHolder = ({ holders, missing }: Assessment): boolean => holders.some((peer) => missing[peer] === 'full')

export class Scanner {
  readonly #host: ScanHost
  readonly #view: ClusterView
  readonly #timing: Timing
  /**
   * The monotonic time since which each pin has been under-replicated. If no holder reports a problem with a pin, its
   * state depends only on its minimum number of copies and its allocations. Such pins share one entry if those two
   * values match, so that an outage does not cost memory for every pin.
   */
  #shortSince = new Map<string, number>()
  #lastSlot: number | undefined
  /** The Unix time in ms at which the last scan began. */
  #lastScan: number | undefined
  /**
   * Pins that reach this peer long after their timestamp are checked individually. This is the newest timestamp among
   * those checked so far. Pins up to this timestamp no longer count as late arrivals.
   */
  #newest = ''

  constructor (host: ScanHost, view: ClusterView, timing: Timing) {
    this.#host = host
    this.#view = view
    this.#timing = timing
  }

  async scan (
    { requests, isRoutine = true, observer, prepare, decide, mayRebalance, ...options }: ScanOptions
  ): Promise<ScanResult> {
    const view = this.#view
    const started = this.#host.monotonic()
    const now = this.#host.clock.now()
    const isOutdated = view.isLagging
    const counts = { under_replicated: 0, unavailable: 0, blocked: 0, unverified: 0, reappeared: 0 }
    const blocked = { 'no source': 0, 'no eligible peer': 0, 'too many failed replicas': 0 }
    const shortSince = new Map<string, number>()
    let overdue = 0
    let outOfSpace: number | undefined
    const loads = new Map<string, number>()
    // Overwritten edits come first, then pins with 0, 1, 2 and more healthy replicas, and then rebalancing.
    const queues: string[][] = [[], [], [], [], [], []]
    const enqueue = (rank: number, cid: string): void => {
      if ((queues[rank]?.length ?? 0) < maxBacklog) queues[rank]?.push(cid)
    }
    const states = { unavailable: 0, at_risk: 0, unknown: 0, pending: 0, safe: 0 }
    const count = (pin: PinJson, assessment: Assessment, decision?: Decision): readonly Mark[] => {
      const marks: Mark[] = []
      states[assessment.state]++
      for (const state of this.#statesOf(assessment, decision)) {
        counts[state]++
        if (state === 'blocked' || state === 'unverified') marks.push(state)
        if (state !== 'under_replicated') continue
        if (hasFullHolder(assessment)) outOfSpace = (outOfSpace ?? 0) + 1
        if (assessment.excuse !== undefined) continue
        const key = view.statuses.problemsOf(pin.cid) === undefined && pin.type !== 'meta-pin'
          ? `${pin.replication_factor_min} ${pin.allocations?.join() ?? ''}`
          : pin.cid
        const since = this.#shortSince.get(key) ?? started
        shortSince.set(key, since)
        if (started - since < this.#timing.grace) continue
        overdue++
        marks.push('overdue')
      }
      return marks
    }
    const items = new ItemCounter()
    const observed: AssessedPin[] = []
    const record = (pin: PinJson, assessment: Assessment, marks: readonly Mark[]): void => {
      items.add(pin, assessment, marks)
      if (observer !== undefined) observed.push({ pin, assessment })
    }
    const assess = (pin: PinJson): void => {
      const replicas = decide === undefined ? [] : view.replicasOf(pin)
      const decision = decide?.(pin, replicas)
      const assessment = view.assess(pin)
      record(pin, assessment, count(pin, assessment, decision))
      for (const replica of replicas) if (replica.outOfSpace) view.downtime.failed(replica.peer)
      if (decision?.rule === 'blocked') blocked[decision.reason]++
      if (decision === undefined || decision.rule === 'blocked') return
      const isBalancing = decision.rule !== 'trim'
        && replicas.every(({ confirmed, draining }) => confirmed && !draining)
        && replicas.length >= pin.replication_factor_min
      enqueue(isBalancing ? 5 : 1 + Math.min(3, healthyCount(replicas)), pin.cid)
    }

    const routine = isRoutine ? this.#routineChecks(now) : undefined
    const sound = view.sound()
    const assessesAll = observer !== undefined || view.hasSharedHosts()
    let unchecked: PinJson[] = []
    let pins = 0
    let total = 0
    const roots: PinJson[] = []
    let [workTime, stepStart] = [0, started]
    const endStep = (): void => {
      const duration = this.#host.monotonic() - stepStart
      if (duration < longWait) workTime += duration
      stepStart += duration
    }
    observer?.begin(view)
    for await (const chunk of this.#host.pins(options)) {
      endStep()
      await prepare?.(chunk)
      for (const pin of chunk) {
        if (!needsReplicas(pin, now)) {
          if (isLiveRoot(pin, now)) roots.push(pin)
          continue
        }
        pins++
        total += Math.max(0, Math.min(pin.allocations?.length ?? 0, pin.replication_factor_max))
        for (const peer of pin.allocations ?? []) loads.set(peer, (loads.get(peer) ?? 0) + 1)
        if (observer !== undefined) this.#doubtNewHolders(pin, observer)
        if (requests !== undefined && (view.visit(pin) || routine?.isDue(pin) === true)) unchecked.push(pin)
        else if (!this.#isInOrder(pin, sound) || (queues[5]?.length !== maxBacklog && mayRebalance?.(pin) === true)) {
          assess(pin)
        } else record(pin, assessesAll || view.lacksSteadyHolder(pin) ? view.assess(pin) : healthy, noMarks)
      }
      await observer?.add(observed.splice(0), options)
      if (requests === undefined || unchecked.length < checkBatch) continue
      await this.#check(requests, unchecked, assess, options)
      unchecked = []
    }
    routine?.end()
    if (requests !== undefined) await this.#check(requests, unchecked, assess, options)
    const floors = new Map<string, number>()
    for (const root of roots) {
      const parts = await this.#assessParts(root, options, floors)
      const problem = problemOfRoot(parts)
      if (problem !== undefined) pins++
      const assessment = items.addSharded(parts, problem === undefined ? noMarks : count(root, problem))
      if (observer !== undefined) observed.push({ pin: root, assessment })
    }
    await observer?.add(observed, options)
    await observer?.end(options)
    states.safe = pins - counts.under_replicated
    for await (const { cid, kind } of conflictedPins(this.#host, options)) {
      if (kind === 'overwritten') enqueue(0, cid)
      else {
        counts.reappeared++
        await this.#host.withdraw?.(cid, options)
      }
    }
    view.statuses.sweep()
    view.floors = floors
    view.loads = loads
    view.total = total
    this.#shortSince = shortSince
    const withLoads = (peers: Iterable<string>): ReadonlyMap<string, number> =>
      new Map(Array.from(peers, (peer) => [peer, loads.get(peer) ?? 0]))
    const [offline, draining] = [withLoads(view.offline()), withLoads(view.draining)]
    endStep()
    return {
      findings: {
        scannedAt: this.#host.clock.now(),
        pins,
        counts,
        states,
        items: items.end(this.#host.steadinessOf !== undefined),
        blocked,
        overdue,
        outOfSpace,
        offline,
        draining,
        ...isOutdated && { isOutdated }
      },
      backlog: [...new Set(queues.flat())].slice(0, maxBacklog),
      workTime
    }
  }

  /** Lists the pins in a state. The list is computed on demand, because it may be as long as the pinset. */
  async *list (
    state: ReplicationState,
    { prepare, decide, ...options }: Pick<ScanOptions, 'prepare' | 'decide' | 'signal'>
  ): AsyncGenerator<PinReplication> {
    if (state === 'reappeared') {
      for await (const { cid, kind } of conflictedPins(this.#host, options)) {
        const pin = kind === state ? (await this.#host.elements(cid, options))[0]?.pin : undefined
        if (pin !== undefined) yield this.#describe(pin, this.#view.assess(pin), undefined)
      }
      return
    }
    const sound = this.#view.sound()
    const now = this.#host.clock.now()
    for await (const chunk of this.#host.pins(options)) {
      await prepare?.(chunk)
      for (const pin of chunk) {
        const isAssessed = needsReplicas(pin, now) && !this.#isInOrder(pin, sound)
        const assessment = isLiveRoot(pin, now)
          ? problemOfRoot(await this.#assessParts(pin, options))
          : isAssessed
          ? this.#view.assess(pin)
          : undefined
        if (assessment === undefined) continue
        const decision = isAssessed ? decide?.(pin, this.#view.replicasOf(pin)) : undefined
        if (this.#statesOf(assessment, decision).includes(state)) yield this.#describe(pin, assessment, decision)
      }
    }
  }

  /** A holder that has not received a pin does not list it as missing, so a new copy counts only after a check. */
  #doubtNewHolders (pin: PinJson, observer: ScanObserver): void {
    const view = this.#view
    for (const peer of view.allHoldersOf(pin)) {
      if (observer.isNew(pin, peer) && view.isUp(peer) && view.statuses.problemsOf(pin.cid)?.has(peer) !== true) {
        view.statuses.note(pin.cid, peer, 'fetching')
      }
    }
  }

  async #assessParts (
    root: PinJson,
    options: AbortOptions,
    floors?: Map<string, number>
  ): Promise<readonly AssessedPart[]> {
    const { partsOf } = this.#host
    return partsOf === undefined ? [] : this.#view.assessParts(root, await partsOf(root, options), floors)
  }

  #statesOf (assessment: Assessment, decision: Decision | undefined): ReplicationState[] {
    const isRefusing = (peer: string): boolean => assessment.missing[peer] === 'unverified' && this.#view.isUp(peer)
    return statesOf(assessment, assessment.holders.some(isRefusing), decision)
  }

  #describe (pin: PinJson, { copies, minimum, holders }: Assessment, decision: Decision | undefined): PinReplication {
    return {
      cid: pin.cid,
      name: pin.name,
      healthy: copies,
      minimum,
      allocations: pin.allocations ?? [],
      offline: holders.filter((peer) => !this.#view.isUp(peer)).slice(0, maxListedHolders),
      ...decision?.rule === 'blocked' ? { reason: decision.reason } : {}
    }
  }

  /** The fast path for healthy pins. If this returns true, only rebalancing can change the pin. */
  #isInOrder (pin: PinJson, sound: ReadonlySet<string>): boolean {
    const holders = this.#view.holdersOf(pin)
    return (pin.replication_factor_min < 0 || this.#view.statuses.problemsOf(pin.cid) === undefined)
      && holders.length >= this.#view.minimumOf(pin)
      && (pin.replication_factor_max < 0 || holders.length <= pin.replication_factor_max)
      && holders.every((peer, at) =>
        sound.has(peer) && holders.indexOf(peer) === at && this.#host.audit?.(peer, pin.cid) !== 'failed'
        && this.#host.declines?.(peer, pin) !== true
      )
  }

  /** Selects the pins that one scan checks individually, although no holder has reported a problem with them. */
  #routineChecks (now: number): { readonly isDue: (pin: PinJson) => boolean, readonly end: () => void } {
    const isDueToday = this.#dueToday(now)
    // A holder that has not received a pin does not list it as missing, so new pins are checked individually.
    const recent = formatGoTime((this.#lastScan ?? now - this.#timing.scan) - propagationTime)
    // Pins of the last day that reach this peer late, for example after a restart, are also checked individually.
    const lastDay = formatGoTime(now - this.#timing.day)
    let newest = this.#newest > lastDay ? this.#newest : lastDay
    const scanned = newest
    let [recentLeft, lateLeft] = [checkBatch, checkBatch]
    this.#lastScan = now
    return {
      isDue: ({ cid, timestamp }) => {
        if (isDueToday(cid)) return true
        if (timestamp >= recent) return recentLeft-- > 0
        if (timestamp <= scanned) return false
        if (timestamp > newest) newest = timestamp
        return lateLeft-- > 0
      },
      end: () => {
        // Advance `#newest` only once this peer has been connected for a scan interval. Before that, it may not know
        // all holders, so the next scan must check the same pins again.
        if ((this.#view.connectedFor ?? 0) >= this.#timing.scan) this.#newest = newest
      }
    }
  }

  /** Selects the pins whose slot has begun since the last scan. Slots follow the wall clock, to survive restarts. */
  #dueToday (now: number): (cid: string) => boolean {
    const slot = Math.floor(now * slots / this.#timing.day)
    const passed = slot - (this.#lastSlot ?? slot - 1)
    this.#lastSlot = slot
    return (cid) => (slot % slots + slots - slotOf(cid)) % slots < passed
  }

  async #check (
    requests: StatusRequests,
    pins: readonly PinJson[],
    assess: (pin: PinJson) => void,
    options: AbortOptions
  ): Promise<void> {
    const view = this.#view
    const replicas = pins.flatMap((pin) =>
      [...view.holdersOf(pin), ...view.statuses.problemsOf(pin.cid)?.keys() ?? []]
        .filter((peer) => view.isOnline(peer) && view.peers.get(peer)?.storageFailed !== true).map((peer) => ({
          pin,
          peer
        }))
    )
    if (replicas.length > 0) await view.statuses.check(requests, replicas, options)
    pins.forEach(assess)
  }
}
