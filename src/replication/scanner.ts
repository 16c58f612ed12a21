/** Scans the pinset to report its health, and to find the pins that need a write. */
import type { AbortOptions } from '../component.ts'
import { formatGoTime } from '../encoding/go/time.ts'
import type { PinJson } from '../pin/pin-json.ts'
import type { ClusterView } from './cluster-view.ts'
import { conflictOf } from './conflicts.ts'
import { type HealthReport, type HealthState, healthyCount, type PinHealth, statesOf } from './health.ts'
import type { ReconcilerHost } from './host.ts'
import type { Decision, Replica } from './plan.ts'
import type { Timing } from './timing.ts'

export interface ScanOptions extends AbortOptions {
  /** Applies `plan` to a pin. */
  readonly decide: (pin: PinJson, replicas: readonly Replica[]) => Decision | undefined
  /** Returns true if rebalancing might change a pin whose replicas are all in order. */
  readonly mayRebalance: (pin: PinJson) => boolean
}

export interface ScanResult {
  readonly report: Omit<HealthReport, 'reconciler'>
  /** The CIDs that probably need a write, most urgent first. */
  readonly backlog: string[]
}

/** The maximum size of the backlog: as many pins as can be written between two scans. */
const maxBacklog = 30_000
/** The number of pins whose replicas are checked in one round of requests. */
const checkBatch = 5000
/** Each pin has one of these slots of the day, in which its replicas are checked. */
const slots = 288
const never = formatGoTime(undefined)

function slotOf (cid: string): number {
  let hash = 0
  for (let at = Math.max(0, cid.length - 6); at < cid.length; at++) hash = (hash * 31 + cid.charCodeAt(at)) % 1_000_003
  return hash % slots
}

/** Returns false for meta pins, which have no content, and for expired pins. */
export const needsReplicas = ({ type, expire_at: expiry }: PinJson, now: number): boolean =>
  type !== 'meta-pin' && (expiry === never || Date.parse(expiry) > now)

export class Scanner {
  readonly #host: ReconcilerHost
  readonly #view: ClusterView
  readonly #timing: Timing
  /** When each under-replicated pin was first found in that state. */
  #shortSince = new Map<string, number>()
  #lastSlot: number | undefined

  constructor (host: ReconcilerHost, view: ClusterView, timing: Timing) {
    this.#host = host
    this.#view = view
    this.#timing = timing
  }

  /** Scans the pinset. Without `requests`, sends no status requests and relies on pings. */
  async scan (requests: boolean, options: ScanOptions): Promise<ScanResult> {
    const view = this.#view
    const started = this.#host.monotonic()
    const now = this.#host.clock.now()
    const counts = { under_replicated: 0, unavailable: 0, blocked: 0, unverified: 0, reappeared: 0 }
    const shortSince = new Map<string, number>()
    const loads = new Map<string, number>()
    // Overwritten edits come first, then pins with 0, 1, 2 and more healthy replicas, and then rebalancing.
    const queues: string[][] = [[], [], [], [], [], []]
    const enqueue = (rank: number, cid: string): void => {
      if ((queues[rank]?.length ?? 0) < maxBacklog) queues[rank]?.push(cid)
    }
    const assess = (pin: PinJson): void => {
      const replicas = view.replicasOf(pin)
      const decision = options.decide(pin, replicas)
      for (const state of statesOf(view.minimumOf(pin), replicas, decision)) {
        counts[state]++
        if (state === 'under_replicated') shortSince.set(pin.cid, this.#shortSince.get(pin.cid) ?? started)
      }
      for (const { peer, outOfSpace } of replicas) if (outOfSpace) view.downtime.failed(peer)
      if (decision === undefined || decision.rule === 'blocked') return
      const isBalancing = decision.rule !== 'trim'
        && replicas.every(({ confirmed, draining }) => confirmed && !draining)
        && replicas.length >= pin.replication_factor_min
      enqueue(isBalancing ? 5 : 1 + Math.min(3, healthyCount(replicas)), pin.cid)
    }

    if (requests) await view.statuses.poll(view.polled(), options)
    const isDue = this.#dueToday(now)
    const sound = view.sound()
    let unchecked: PinJson[] = []
    let pins = 0
    let total = 0
    for await (const chunk of this.#host.pins(options)) {
      for (const pin of chunk) {
        if (!needsReplicas(pin, now)) continue
        pins++
        total += Math.max(0, Math.min(pin.allocations?.length ?? 0, pin.replication_factor_max))
        for (const peer of pin.allocations ?? []) loads.set(peer, (loads.get(peer) ?? 0) + 1)
        if (requests && (view.statuses.visit(pin) || isDue(pin.cid))) unchecked.push(pin)
        else if (!this.#isInOrder(pin, sound) || (queues[5]?.length !== maxBacklog && options.mayRebalance(pin))) {
          assess(pin)
        }
      }
      if (unchecked.length < checkBatch) continue
      await this.#check(unchecked, assess, options)
      unchecked = []
    }
    await this.#check(unchecked, assess, options)
    for await (const cid of this.#host.contested(options)) {
      const kind = conflictOf(await this.#host.elements(cid, options))?.kind
      if (kind === 'overwritten') enqueue(0, cid)
      else if (kind === 'reappeared') counts.reappeared++
    }
    view.statuses.sweep()
    view.loads = loads
    view.total = total
    this.#shortSince = shortSince
    let overdue = 0
    for (const since of shortSince.values()) if (started - since >= this.#timing.grace) overdue++
    const draining = new Map([...view.draining].map((peer) => [peer, loads.get(peer) ?? 0]))
    return {
      report: { scannedAt: this.#host.clock.now(), pins, counts, overdue, draining },
      backlog: [...new Set(queues.flat())].slice(0, maxBacklog)
    }
  }

  /** Lists the pins in a state. The list is computed on demand, because it may be as long as the pinset. */
  async *list (state: HealthState, options: Omit<ScanOptions, 'mayRebalance'>): AsyncGenerator<PinHealth> {
    if (state === 'reappeared') {
      for await (const cid of this.#host.contested(options)) {
        if (conflictOf(await this.#host.elements(cid, options))?.kind === state) yield { cid, states: [state] }
      }
      return
    }
    const sound = this.#view.sound()
    const now = this.#host.clock.now()
    for await (const chunk of this.#host.pins(options)) {
      for (const pin of chunk) {
        if (!needsReplicas(pin, now) || this.#isInOrder(pin, sound)) continue
        const replicas = this.#view.replicasOf(pin)
        const decision = options.decide(pin, replicas)
        const states = statesOf(this.#view.minimumOf(pin), replicas, decision)
        const reason = decision?.rule === 'blocked' ? decision.reason : undefined
        if (states.includes(state)) yield { cid: pin.cid, states, reason }
      }
    }
  }

  /** The fast path for healthy pins. If this returns true, only rebalancing can change the pin. */
  #isInOrder (pin: PinJson, sound: ReadonlySet<string>): boolean {
    const holders = this.#view.holdersOf(pin)
    return this.#view.statuses.problemsOf(pin.cid) === undefined
      && holders.length >= this.#view.minimumOf(pin)
      && (pin.replication_factor_max < 0 || holders.length <= pin.replication_factor_max)
      && holders.every((peer, at) =>
        sound.has(peer) && holders.indexOf(peer) === at && this.#host.audit?.(peer, pin.cid) !== 'failed'
      )
  }

  /** Selects the pins whose slot has begun since the last scan. Slots follow the wall clock, to survive restarts. */
  #dueToday (now: number): (cid: string) => boolean {
    const slot = Math.floor(now * slots / this.#timing.day)
    const passed = slot - (this.#lastSlot ?? slot - 1)
    this.#lastSlot = slot
    return (cid) => (slot % slots + slots - slotOf(cid)) % slots < passed
  }

  async #check (pins: readonly PinJson[], assess: (pin: PinJson) => void, options: AbortOptions): Promise<void> {
    const view = this.#view
    const replicas = pins.flatMap((pin) =>
      [...view.holdersOf(pin), ...view.statuses.problemsOf(pin.cid)?.keys() ?? []]
        .filter((peer) => view.isOnline(peer)).map((peer) => ({ pin, peer }))
    )
    if (replicas.length > 0) await view.statuses.check(replicas, options)
    pins.forEach(assess)
  }
}
