/**
 * Schedules the garbage collection of the embedded store. Each run, or "pass", measures the reclaimable space and may
 * also free some of it. See docs/storage.md.
 */
import type { CID } from 'multiformats/cid'
import { Mutex } from '../../../base/async/mutex.ts'
import { raceSignal, withAnySignal } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Wakeable } from '../../../base/async/wakeable-sleep.ts'
import { replacing } from '../../../base/collections/override-methods.ts'
import { type AbortOptions, type Clock, errorText, type Logger, monotonicTime } from '../../../base/component.ts'
import { maxBlockSize } from '../../../model/blocks/block.ts'
import type { RepoStat } from '../../../model/blocks/connector.ts'
import { isStorageFull } from '../../../model/blocks/errors.ts'
import { withinDisk } from '../disk-space.ts'
import { day } from './bin.ts'
import { collect, type CollectionComponents, type Goal } from './collection.ts'

export interface CollectorComponents extends CollectionComponents {
  /** Stops protecting content that no longer needs protection from garbage collection. Runs before each pass. */
  readonly prepare: (options: AbortOptions) => Promise<void>
  /** Returns true while uploads or restores protect content for a limited time. */
  readonly hasProtections: () => boolean
  /** Receives the current storage statistics after each pass, and every few seconds. */
  readonly onStat: (stat: RepoStat) => void
  readonly clock: Clock
  readonly log: Logger
  readonly stopped: AbortSignal
}

/** The fraction of the capacity above which the store collects in the background. */
const highWaterMark = 0.9
/**
 * The fraction of the capacity that a pass may free when a write does not fit. A pass frees more than the write needs,
 * so that a long upload triggers only a few collections.
 */
export const writeSlack = 0.05
/**
 * The upper limit of the disk reserve, in bytes. The reserve is disk space that is kept free by deleting reclaimable
 * blocks in advance. It is needed because database writes cannot wait for a collection.
 */
const maxDiskReserve = 64 * 2 ** 20
/**
 * The delay before the next pass, as a multiple of the duration of the last one. This limits the share of time that a
 * large store spends on passes.
 */
const delays = { urgent: 1, soon: 10, later: 600, idle: 36_000 } as const
/**
 * When `delays` is applied, a pass counts as having taken at least this long. This constant and the next three are in
 * ms.
 */
const minDuration = 100
const pollInterval = 10_000
/** How long a write to a full store waits in case an unpin is still on its way to this peer and will free space. */
const removalWait = 2000
/** The longest delay before the first scheduled collection, so that a peer that restarts daily also collects. */
const firstCollection = 3_600_000

export class Collector {
  readonly #components: CollectorComponents
  readonly #interval: number
  readonly #mutex = new Mutex()
  readonly #timer: Wakeable
  readonly #removal: Wakeable
  #last = { garbage: 0, bin: 0, size: 0n, endedAt: 0, duration: minDuration, error: '' }
  #delay: number = delays.idle
  #collectAt = Infinity
  /** True if content may have become reclaimable since the last pass began. */
  #isStale = true
  #isAboveMark = false
  /** True if the last pass could not free the space for a write. */
  #isExhausted = false
  /** Counts the passes that freed space. */
  #successes = 0
  /** The bytes that may be written before the free disk space is checked again. */
  #unchecked = 0
  readonly #tasks = new TaskGroup()
  /** Aborts the running background pass. */
  #background: AbortController | undefined
  #pauses = 0

  /** `interval` is the time in ms between scheduled collections, or 0 for none. */
  constructor (components: CollectorComponents, interval: number) {
    this.#components = components
    this.#interval = interval
    this.#timer = new Wakeable(components.clock)
    this.#removal = new Wakeable(components.clock)
  }

  get #now (): number {
    return monotonicTime(this.#components.clock)
  }

  get #dueAt (): number {
    if (this.#pauses > 0) return Infinity
    return this.#last.endedAt + this.#timeOf(this.#delay)
  }

  /** Converts one of the `delays` to ms. The result is limited, because a pass seems slow if the machine was suspended. */
  #timeOf (delay: number): number {
    return Math.min(delay * this.#last.duration, 7 * day)
  }

  /** The reason why the last collection failed, or an empty string. */
  get failure (): string {
    return this.#last.error
  }

  /** Starts the background passes. May be called again after the store was reopened. */
  start (): void {
    this.#last.endedAt = this.#now
    if (this.#interval > 0) this.#collectAt = this.#now + Math.min(this.#interval, firstCollection)
    this.released()
    void this.#tasks.singleFlight('poll', async () => await this.#run())
  }

  /** Resolves when all work has ended. Call it after the `stopped` signal has aborted. */
  async idle (): Promise<void> {
    await this.#tasks.idle()
    await this.#mutex.run(async () => {})
  }

  /** Returns the current size, with the reclaimable bytes that the last pass found. */
  async stat (): Promise<RepoStat> {
    const { storage } = this.#components
    const [repoSize, free] = await Promise.all([storage.size(), storage.diskFree?.()])
    const { garbage, bin, size } = this.#last
    const reclaimable = Math.max(0, garbage + bin - Math.max(0, Number(size - repoSize)))
    return {
      ...withinDisk({ repoSize, storageMax: storage.storageMax }, free),
      reclaimable: BigInt(reclaimable),
      binSize: BigInt(Math.min(bin, reclaimable))
    }
  }

  /** Returns the size of the store, with the bytes that would be reclaimable if these roots were unpinned. */
  async statWithout (roots: readonly CID[], options: AbortOptions): Promise<RepoStat> {
    const { records, prepare } = this.#components
    const others = replacing(records, {
      async *all (abort) {
        for await (const record of records.all(abort)) if (!roots.some((root) => root.equals(record.cid))) yield record
      }
    })
    return await this.exclusive(options, async (abort) => {
      await prepare(abort)
      const { garbage, bin } = await collect({ ...this.#components, records: others }, undefined, abort)
      return { ...await this.stat(), reclaimable: BigInt(garbage + bin), binSize: BigInt(bin) }
    })
  }

  /** Records that content may have become reclaimable. */
  released (): void {
    this.#isStale = true
    this.#removal.wake()
    this.#request(this.#isAboveMark ? delays.urgent : delays.soon)
  }

  /** Records that reclaimable content may be in use again. */
  reused (): void {
    if (this.#last.garbage + this.#last.bin > 0) this.measureSoon()
  }

  /** Asks for a pass in the background. */
  measureSoon (): void {
    this.#request(delays.soon)
  }

  /** Brings `stat` up to date. Unless `always` is set, does so only if the reclaimable bytes may have grown. */
  async measure (always = false): Promise<void> {
    await this.#mutex.run(async () => {
      if (always || this.#isStale) await this.#pass(undefined).catch(() => {})
    })
  }

  async emptyBin (options: AbortOptions): Promise<void> {
    await this.exclusive(options, async (abort) => await this.#pass({ bytes: Infinity }, abort))
  }

  /**
   * Cancels and suspends the background passes until the returned function is called. This saves memory while another
   * garbage collection runs, because a pass needs as much memory as a collection. A write to a full store still
   * triggers a pass.
   */
  pause (): () => void {
    this.#pauses++
    this.#isStale = true
    this.#background?.abort(new Error('another garbage collection has started'))
    return () => {
      this.#pauses--
      this.released()
      this.#timer.wake()
    }
  }

  /** Runs `work` while no pass runs. */
  async exclusive<T> ({ signal: outer }: AbortOptions, work: (options: AbortOptions) => Promise<T>): Promise<T> {
    return await withAnySignal(
      [outer, this.#components.stopped],
      async (signal) => await raceSignal(this.#mutex.run(async () => await work({ signal })), signal)
    )
  }

  /** Runs `write`, which stores `bytes` bytes. If the store is full, frees space and calls `write` again. */
  async write (bytes: number, write: () => Promise<void>): Promise<void> {
    if ((this.#unchecked -= bytes) < 0) {
      await this.#tasks.singleFlight('reserve', async () => await this.#keepDiskReserve())
    }
    for (;;) {
      const successes = this.#successes
      try {
        return await write()
      } catch (error) {
        if (!isStorageFull(error)) throw error
      }
      const hasFreed = await this.#tasks.singleFlight('reclaim', async () => await this.#reclaim(bytes, successes))
      // Try once more even if nothing was freed, because the storage limit may have been raised meanwhile.
      if (!hasFreed) return await write()
    }
  }

  /**
   * Frees space for a failed write, unless a pass has freed space since the write began. Returns false if no space
   * could be freed.
   */
  async #reclaim (bytes: number, successes: number): Promise<boolean> {
    const failsToFree = async (): Promise<boolean> =>
      await this.#mutex.run(async () => {
        const { endedAt, duration } = this.#last
        const isPointless = this.#isExhausted && !this.#isStale && this.#now - endedAt < removalWait + 10 * duration
        if (successes !== this.#successes || isPointless) return false
        const { storage } = this.#components
        const { repoSize, storageMax } = await this.stat()
        const excess = Number(repoSize - storage.storageMax) + bytes
        const goal = { bytes: excess > 0 ? excess : bytes, upTo: writeSlack * Number(storageMax), isAllOrNothing: true }
        await this.#pass(goal).catch(() => {})
        return this.#isExhausted = successes === this.#successes
      })
    if (await failsToFree()) {
      if (!this.#isStale) await this.#removal.sleep(removalWait, this.#components.stopped)
      await failsToFree()
    }
    return successes !== this.#successes
  }

  async #keepDiskReserve (): Promise<void> {
    const { storage } = this.#components
    const [size, free = Infinity] = await Promise.all([storage.size(), storage.diskFree?.()])
    const reserve = Math.min(maxDiskReserve, Math.max(maxBlockSize, writeSlack * (Number(size) + Number(free))))
    this.#unchecked = reserve / 4
    if (free >= reserve || (!this.#isStale && this.#last.garbage + this.#last.bin === 0)) return
    const goal = { bytes: reserve - Number(free), upTo: writeSlack * Number(size) }
    await this.#mutex.run(async () => await this.#pass(goal).catch(() => {}))
  }

  #request (delay: number): void {
    if (delay >= this.#delay) return
    this.#delay = delay
    this.#timer.wake()
  }

  async #run (): Promise<void> {
    const { stopped, log } = this.#components
    for (;;) {
      await this.#timer.sleep(Math.min(pollInterval, Math.max(minDuration, this.#dueAt - this.#now)), stopped)
      if (stopped.aborted) return
      await this.#mutex.run(async () => await this.#poll()).catch((error: unknown) => {
        this.#last.endedAt = this.#now
        log.debug('failed to check the free space: %s', errorText(error))
      })
    }
  }

  async #poll (): Promise<void> {
    const { storage, bin, onStat, hasProtections, stopped } = this.#components
    const stat = await this.stat()
    onStat(stat)
    const { repoSize, storageMax, reclaimable } = stat
    const excess = Number(repoSize) - highWaterMark * Number(storageMax)
    const wasAboveMark = this.#isAboveMark
    this.#isAboveMark = excess > 0
    const hasChanged = repoSize !== this.#last.size
    if (excess > 0) this.#request(!wasAboveMark || (hasChanged && reclaimable !== 0n) ? delays.soon : delays.later)
    else if (repoSize < this.#last.size) this.#request(delays.soon)
    else if (hasChanged || hasProtections()) this.#request(delays.later)
    const isScheduled = this.#pauses === 0 && this.#now >= this.#collectAt
    if (isScheduled) this.#collectAt = this.#now + Math.max(this.#interval, this.#timeOf(delays.soon))
    if (isScheduled || this.#now >= this.#dueAt) {
      const { signal: paused } = this.#background = new AbortController()
      // Keep removals for at least a day, so that a mistake can be undone, unless the disk itself is nearly full.
      const isDiskFull = (await storage.diskFree?.() ?? Infinity) < maxBlockSize
      const goal = excess > 0 || isScheduled ? { bytes: excess, minAge: isDiskFull ? 0 : day } : undefined
      await withAnySignal([paused, stopped], async (signal) => await this.#pass(goal, { signal }))
    }
    if (bin.isSaveDue) await bin.saveTime(hasProtections())
  }

  /** Runs one pass. The caller must hold the mutex. After a failed pass, nothing counts as reclaimable. */
  async #pass (goal: Goal | undefined, options: AbortOptions = { signal: this.#components.stopped }): Promise<void> {
    const { storage, prepare, onStat, log } = this.#components
    options.signal?.throwIfAborted()
    await prepare(options)
    const startedAt = this.#now
    this.#isStale = this.#isExhausted = false
    this.#delay = delays.idle
    try {
      const { garbage, bin, freed, evicted, failure } = await collect(this.#components, goal, options)
      if (freed > 0) {
        this.#successes++
        log.info('freed %d bytes of unpinned content. Removed pins that left the bin early: %d', freed, evicted)
      }
      if (failure !== undefined) throw failure
      this.#last = { ...this.#last, garbage, bin, size: await storage.size(), error: '' }
    } catch (cause) {
      const error = errorText(cause)
      const isLogged = goal !== undefined && options.signal?.aborted !== true
      if (isLogged && error !== this.#last.error) log.warn('failed to free space: %s', error)
      this.#last = { ...this.#last, garbage: 0, bin: 0, error: isLogged ? error : this.#last.error }
      this.#request(delays.later)
      throw cause
    } finally {
      this.#last = { ...this.#last, endedAt: this.#now, duration: Math.max(minDuration, this.#now - startedAt) }
    }
    onStat(await this.stat())
  }
}
