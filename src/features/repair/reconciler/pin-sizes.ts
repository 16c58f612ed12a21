/**
 * Looks up the sizes of pins for the reconciler, and adds them up for each peer. Sizes are held weakly, only as long as
 * their pin objects are in use, so that memory does not grow with the number of ordinary pins.
 */
import type { AbortOptions } from '../../../base/component.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { belongsToName } from '../../../model/pin/versions.ts'
import type { ClusterView } from './cluster-view.ts'
import type { PeerFacts, ReconcilerHost } from './host.ts'
import { NameSurvey } from './name-survey.ts'
import { needsReplicas } from './scanner.ts'

type Host = Pick<ReconcilerHost, 'self' | 'sizes' | 'monotonic' | 'clock'>

/** One scan of the pinset. Call `visit` with each chunk of pins, and then `end`. */
export interface SizeScan {
  readonly visit: (chunk: readonly PinJson[]) => Promise<void>
  /** Applies the new sums. Returns false if time ran out before all holders were asked. */
  readonly end: () => boolean
}

/**
 * The time in ms that one scan waits for holders to report sizes. The next scan requests the remaining sizes, so that
 * repair is not delayed.
 */
const requestBudget = 10_000

const add = (sums: Map<string, number>, peer: string, amount: number): void =>
  void sums.set(peer, (sums.get(peer) ?? 0) + amount)

export class PinSizes {
  readonly #host: Host
  readonly #view: ClusterView<PeerFacts>
  readonly #sizes = new WeakMap<PinJson, number>()
  /** The average size of a replica in bytes. It is 0 until a scan with `weighsAll` has ended. */
  #average = 0
  /**
   * The largest plausible size of a pin, which is the capacity of the largest peer. A pin that declares more either
   * repeats its blocks or declares a false size.
   */
  #limit = Infinity
  /**
   * For each peer, the total weight of its pins minus their number. Adding it to the pin count gives the peer's load.
   * See `weightOf`.
   */
  extraLoads = new Map<string, number>()
  /**
   * A correction to add to the total number of replicas, so that all versions of a published name on one holder count
   * as one replica.
   */
  extraTotal = 0
  /**
   * The holders of each published name, and the size of its current version. Collected by the last scan, and updated
   * when the reconciler changes allocations.
   */
  names: NameSurvey
  /** The bytes that each peer was fetching at the last scan, or has been assigned since. */
  arriving = new Map<string, number>()

  constructor (host: Host, view: ClusterView<PeerFacts>) {
    this.#host = host
    this.#view = view
    this.names = new NameSurvey(view.statuses)
  }

  /** Returns the size in bytes of a pin that was passed to `load`, if it is known. */
  sizeOf (pin: PinJson): number | undefined {
    return pin.type === 'shard-pin' ? pin.shard_size || undefined : this.#sizes.get(pin)
  }

  /** Returns the size of a pin relative to the average. A pin of unknown size counts as an average one. */
  weightOf (pin: PinJson): number {
    // A version of a published name has no weight of its own. Instead, `scan` adds the weight of the name's current
    // version once for each holder.
    if (this.#average > 0 && belongsToName(pin)) return 0
    const size = this.sizeOf(pin)
    return size === undefined || size > this.#limit || this.#average === 0 ? 1 : size / this.#average
  }

  /**
   * Reads the stored sizes of these pins. With `mayAsk`, also requests the missing sizes from the holders. Returns the
   * time in ms spent on requests.
   */
  async load (pins: readonly PinJson[], options: AbortOptions, mayAsk = true): Promise<number> {
    const { sizes, self } = this.#host
    // Measure only ordinary recursive pins. For any other pin, the size in the root block overstates what the pin
    // holds.
    const whole = pins.filter(({ type, max_depth: depth }) => type === 'pin' && depth < 0)
    if (sizes === undefined || whole.length === 0) return 0
    const note = (pin: PinJson | undefined, size: number | null | undefined): void => {
      if (pin !== undefined && typeof size === 'number') this.#sizes.set(pin, size)
    }
    const stored = await sizes.stored(whole.map(({ cid }) => cid), options)
    for (const [at, pin] of whole.entries()) note(pin, stored[at]?.size)
    if (!mayAsk || whole.every((_, at) => stored[at] !== undefined)) return 0
    const started = this.#host.monotonic()
    const missing = new Map(whole.filter((_, at) => stored[at] === undefined).map((pin) => [pin.cid, pin]))
    const unmeasured = Array.from(missing, ([cid, pin]) => ({
      cid,
      sources: this.#view.holdersOf(pin).filter((peer) => this.#view.problemOf(peer) === null)
        .sort((one, other) => Number(other === self) - Number(one === self))
    }))
    await sizes.measure(unmeasured, (cid, { size }) => note(missing.get(cid), size), options)
    return this.#host.monotonic() - started
  }

  /** Accounts for a replica that the reconciler has added (1) or removed (-1). */
  count (pin: PinJson, peer: string, change: 1 | -1): void {
    add(this.#view.loads, peer, change)
    add(this.extraLoads, peer, change * (this.weightOf(pin) - 1))
    if (change > 0) add(this.arriving, peer, this.sizeOf(pin) ?? 0)
  }

  /**
   * Starts a scan that loads the sizes of pins with incomplete replicas, and of pins that pass `isWanted`. With
   * `weighsAll`, it loads the sizes of all allocated pins, and recomputes each peer's load.
   */
  scan (weighsAll: boolean, isWanted: (pin: PinJson) => boolean, options: AbortOptions): SizeScan {
    const { statuses, peers } = this.#view
    const now = this.#host.clock.now()
    const limit = [...peers.values()].reduce((most, { used, free }) => Math.max(most, used + free), 0)
    const [arriving, bytes] = [new Map<string, number>(), new Map<string, number>()]
    const extraLoads = new Map<string, number>()
    const total = { bytes: 0, replicas: 0 }
    const names = new NameSurvey(statuses)
    let [spent, extraTotal] = [0, 0]
    const weigh = (size: number | undefined, holders: readonly string[], max: number): void => {
      if (size === undefined || size > limit) return
      for (const [at, peer] of holders.entries()) {
        add(bytes, peer, size)
        add(extraLoads, peer, -1)
        if (at >= max) continue
        total.bytes += size
        total.replicas++
      }
    }
    /**
     * Corrects the scanner's replica counts, which count each version separately, so that a published name counts once
     * per holder. `change` is -1 to subtract a single version, and 1 to add the name as a whole.
     */
    const recount = (change: 1 | -1, holders: readonly string[], max: number): void => {
      for (const peer of holders) add(extraLoads, peer, change)
      extraTotal += change * Math.max(0, Math.min(holders.length, max))
    }
    const tally = (pin: PinJson): void => {
      const size = this.sizeOf(pin)
      if (weighsAll && belongsToName(pin)) recount(-1, pin.allocations ?? [], pin.replication_factor_max)
      else if (weighsAll) weigh(size, pin.allocations ?? [], pin.replication_factor_max)
      if (size === undefined) return
      for (const [peer, { kind, hasFailed }] of statuses.problemsOf(pin.cid) ?? []) {
        if ((kind === 'fetching' || kind === 'absent') && !hasFailed) add(arriving, peer, size)
      }
    }
    const isNeeded = (pin: PinJson): boolean =>
      (weighsAll && pin.replication_factor_min > 0) || isWanted(pin)
      || (statuses.hasProblems && statuses.problemsOf(pin.cid) !== undefined)
    return {
      visit: async (chunk) => {
        const pins = chunk.filter((pin) => isNeeded(pin) && needsReplicas(pin, now))
        spent += await this.load(pins, options, spent < requestBudget)
        pins.forEach(tally)
        names.visit(chunk)
      },
      end: () => {
        this.arriving = arriving
        this.names = names
        if (weighsAll) {
          for (const { size, holders } of names.all()) {
            recount(1, holders, Infinity)
            weigh(size, holders, Infinity)
          }
          const average = this.#average = total.bytes / Math.max(1, total.replicas)
          this.#limit = limit
          for (const [peer, sum] of bytes) add(extraLoads, peer, sum / average)
          this.extraLoads = average === 0 ? new Map() : extraLoads
          this.extraTotal = average === 0 ? 0 : extraTotal
        }
        return spent < requestBudget
      }
    }
  }
}
