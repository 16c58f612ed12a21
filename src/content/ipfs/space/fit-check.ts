/** Keeps the embedded store from fetching pins that do not fit, and reports which refused pins may fit later. */
import { CID } from 'multiformats/cid'
import { backoffTime } from '../../../base/async/backoff.ts'
import { raceSignal } from '../../../base/async/signals.ts'
import { type AbortOptions, type Clock, monotonicTime } from '../../../base/component.ts'
import type { Store } from '../../../base/store/store.ts'
import { maxBlockSize } from '../../../model/blocks/block.ts'
import type { PinProgressOptions } from '../../../model/blocks/connector.ts'
import { isStorageFull } from '../../../model/blocks/errors.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { checkDag } from '../dag/check-dag.ts'
import { dagSize } from '../dag/dag-size.ts'
import { freeSpaceOf } from '../disk-space.ts'
import { type BlockStorage, existenceReader } from '../embedded/block-storage.ts'
import type { FetchHooks } from '../embedded/pins/pinner.ts'
import { day } from './bin.ts'
import type { Collector } from './collector.ts'
import { PinTooLargeError } from './errors.ts'
import { missingBytes } from './missing-bytes.ts'
import { RootValues } from './root-values.ts'

export interface FitCheckComponents {
  readonly storage: BlockStorage
  readonly store: Store
  readonly collector: Collector
  readonly isRecorded: (cid: CID) => Promise<boolean>
  /** Fetches a block of a pin without storing it. */
  readonly fetch: (pin: Pin, cid: CID, options: AbortOptions) => Promise<Uint8Array>
  readonly clock: Clock
}

interface Refusal {
  /** The minimum number of free bytes at which the pin may fit. */
  readonly needed: number
  /** The number of attempts that failed because the store was full during a write. */
  readonly overflows: number
  /** `at` is the monotonic time of the refusal. `leastFree` is the lowest number of free bytes since then. */
  readonly at: number
  leastFree: number
  /** Set when `takeFitting` offers the pin to the tracker for a retry, and cleared when that retry begins. */
  isOffered: boolean
}

/** One attempt to pin. Sizes are in bytes. */
interface Attempt {
  /** The number of bytes that the attempt expects to fetch, based on the sizes that the DAG declares. */
  expected: number
  fetched: number
  lastBlock: number
  readonly ended: PromiseWithResolvers<void>
}

/**
 * Returns the backoff in ms before the next attempt. A backoff is needed because writes can fail although space seems
 * to be free, for example under a disk quota.
 */
const backoffOf = ({ overflows }: Refusal): number => overflows < 2 ? 0 : backoffTime(overflows - 1, 60_000, day)

export class FitCheck {
  readonly #components: FitCheckComponents
  readonly #refusals = new Map<string, Refusal>()
  /**
   * The free bytes that each pin needs (`Refusal.needed`), for pins that turned out larger than their DAG declares. The
   * map is persisted, so that these pins are not fetched again after a restart.
   */
  readonly #undeclared: RootValues
  readonly #admitted = new Set<Attempt>()

  constructor (components: FitCheckComponents) {
    this.#components = components
    this.#undeclared = new RootValues(components.store, 'oversized/')
  }

  async load (): Promise<void> {
    this.#refusals.clear()
    await this.#undeclared.load()
    for (const [cid, needed] of this.#undeclared.entries()) this.#refuse(cid, needed, 1)
  }

  isRefused (cid: CID): boolean {
    return this.#refusals.size > 0 && this.#refusals.has(cid.toString())
  }

  forget (cid: CID): void {
    if (this.#refusals.size > 0) this.#refusals.delete(cid.toString())
    this.#undeclared.delete(cid)
  }

  /** The bytes that the running fetches have yet to store. */
  get outstanding (): number {
    return [...this.#admitted].reduce((sum, { expected, fetched }) => sum + Math.max(0, expected - fetched), 0)
  }

  /** Returns each refused pin that needs at most `free` bytes, with the bytes that it needs. */
  refusedUpTo (free: number): ReadonlyArray<readonly [CID, number]> {
    return [...this.#refusals].flatMap(([key, { needed }]) => needed <= free ? [[CID.parse(key), needed] as const] : [])
  }

  /** Returns refused pins that together may fit in `free` bytes. A pin is returned only once for each refusal. */
  takeFitting (free: number): readonly CID[] {
    const cids: CID[] = []
    let left = free
    for (const [key, refusal] of this.#refusals) {
      refusal.leastFree = Math.min(refusal.leastFree, free)
      if (refusal.isOffered || !this.#mayFit(refusal, left)) continue
      refusal.isOffered = true
      left -= refusal.needed
      cids.push(CID.parse(key))
    }
    return cids
  }

  /** Runs `fetchPin` if the pin can fit. Otherwise throws an error named StorageFullError. */
  async run (pin: Pin, options: PinProgressOptions, fetchPin: (hooks: FetchHooks) => Promise<void>): Promise<void> {
    const { collector, isRecorded } = this.#components
    const refusal = this.#refusals.get(pin.cid.toString())
    const freeBefore = refusal === undefined ? 0 : await this.#requireGrowth(pin, refusal, options)
    const attempt: Attempt = { expected: 0, fetched: 0, lastBlock: 0, ended: Promise.withResolvers() }
    this.#refusals.delete(pin.cid.toString())
    try {
      await fetchPin({
        onRoot: async (root, onVisit) => await this.#admit(pin, attempt, root, onVisit, options),
        onFetched: (bytes) => void (attempt.fetched += attempt.lastBlock = bytes)
      })
      this.forget(pin.cid)
    } catch (error) {
      const overflows = refusal?.overflows ?? 0
      if (error instanceof PinTooLargeError) {
        // Once the pin is refused, the blocks that it has already stored become reclaimable and count as free space. A
        // retry needs these blocks too, so the free space that it requires is their size plus the missing bytes.
        this.#refuse(pin.cid, error.needed + Math.max(0, freeBefore - error.free), overflows)
        collector.measureSoon()
      } else if (isStorageFull(error)) {
        const { expected, fetched, lastBlock } = attempt
        if (this.#admitted.has(attempt) && fetched > expected) this.#undeclared.set(pin.cid, fetched)
        // If the pin has a record in the pin database, its fetched blocks are kept, and a retry needs space for at
        // least the last block. Otherwise they are garbage, and a retry needs space for all of them.
        this.#refuse(pin.cid, await isRecorded(pin.cid) ? lastBlock : Math.max(expected, fetched), overflows + 1)
        if (this.#admitted.has(attempt)) collector.released()
      }
      throw error
    } finally {
      this.#admitted.delete(attempt)
      attempt.ended.resolve()
    }
  }

  #refuse (cid: CID, needed: number, overflows: number): void {
    const at = monotonicTime(this.#components.clock)
    this.#refusals.set(cid.toString(), { needed, overflows, at, leastFree: Infinity, isOffered: false })
    if ((this.#undeclared.get(cid) ?? needed) !== needed) this.#undeclared.set(cid, needed)
  }

  #mayFit (refusal: Refusal, free: number): boolean {
    return free >= refusal.needed && monotonicTime(this.#components.clock) - refusal.at >= backoffOf(refusal)
  }

  /** Checks whether a refused pin should be tried again. Returns the free bytes if so, and throws otherwise. */
  async #requireGrowth (pin: Pin, refusal: Refusal, { signal }: AbortOptions): Promise<number> {
    const { storage, collector, clock } = this.#components
    refusal.isOffered = false
    const stat = await collector.stat()
    const free = Number(freeSpaceOf(stat))
    // Retry a pin that was refused at least a day ago, if any space has been freed since. It may now need less space,
    // because other pins may have fetched some of its blocks. This does not apply to pins that turned out larger than
    // their DAG declares, because they are expensive to measure.
    const isOutdated = free > refusal.leastFree && monotonicTime(clock) - refusal.at >= day
      && this.#undeclared.get(pin.cid) === undefined
    if (this.#mayFit(refusal, free) || isOutdated) return free
    if (await checkDag(pin, existenceReader(storage), { signal }) === undefined) return free
    throw new PinTooLargeError(refusal.needed, stat, storage.storageMax)
  }

  /** Reserves space for the blocks below `root`. If other fetches have reserved that space, waits for them to end. */
  async #admit (
    pin: Pin,
    attempt: Attempt,
    root: Uint8Array,
    onVisit: (key: string) => void,
    options: PinProgressOptions
  ): Promise<void> {
    const { collector } = this.#components
    const trustsLinks = this.#undeclared.get(pin.cid) === undefined
    const declared = pin.maxDepth === 0 ? root.length : dagSize(pin.cid, root)
    let missing = trustsLinks ? (declared ?? root.length) - root.length : Infinity
    for (let isMeasured = false; missing > 0; isMeasured = true) {
      const free = Number(freeSpaceOf(await collector.stat()))
      if (missing + this.outstanding <= free) break
      if (isMeasured) {
        const others = [...this.#admitted].filter(({ expected, fetched }) => expected > fetched)
        if (others.length === 0) break
        await raceSignal(Promise.race(others.map(async ({ ended }) => await ended.promise)), options.signal)
      }
      missing = await this.#measure(pin, trustsLinks, onVisit, options)
    }
    attempt.expected = attempt.fetched + missing
    this.#admitted.add(attempt)
  }

  /** Returns the missing bytes of a pin, or throws if they exceed the free space. */
  async #measure (
    pin: Pin,
    trustsLinks: boolean,
    onVisit: (key: string) => void,
    { signal, onBytes }: PinProgressOptions
  ): Promise<number> {
    const { storage, collector, fetch, isRecorded } = this.#components
    await raceSignal(collector.measure(), signal)
    let stat = await collector.stat()
    const missing = await missingBytes(storage, pin, {
      fetch: async (cid, abort) => await fetch(pin, cid, abort),
      trustsLinks,
      // Do not stop counting before the missing bytes reach twice the free space. A pin that exceeds this limit is
      // measured again only after the free space has doubled, which bounds the total cost of the measurements.
      limit: 2 * Number(freeSpaceOf(stat)) + (trustsLinks ? 2 ** 30 : 0),
      signal,
      onVisit: (key) => {
        onVisit(key)
        onBytes?.()
      }
    })
    if (missing === 0) return 0
    // If the pin fits only after space is reclaimed, measure the store again, because the reclaimable bytes may include
    // the stored blocks of this very pin.
    const needsReclaiming = missing > stat.storageMax - stat.repoSize && missing <= freeSpaceOf(stat)
    await raceSignal(collector.measure(needsReclaiming), signal)
    stat = await collector.stat()
    // Even without free space, allow a pin that already has a pin record and lacks at most `maxBlockSize` bytes. A
    // nearly full disk is reported as full, but may still have space for the one block that repairs the pin.
    if (missing <= freeSpaceOf(stat) || (missing <= maxBlockSize && await isRecorded(pin.cid))) return missing
    throw new PinTooLargeError(missing, stat, storage.storageMax)
  }
}
