/**
 * Chooses which pins this peer stores within its storage budget. These pins are the peer's "selection". The size of a
 * pin is read from its root block before the rest of its content is fetched. Once the budget is used up, root blocks
 * are no longer fetched either.
 */
import { CID } from 'multiformats/cid'
import { pauseFor, withTimeout } from '../../../base/async/signals.ts'
import { Wakeable } from '../../../base/async/wakeable-sleep.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { CodedError } from '../../../base/error-codes.ts'
import { dagSize } from '../../../content/ipfs/dag/dag-size.ts'
import { cidKey } from '../../../model/pin/keys.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { isAllocatedTo, isEverywhere, pinWith } from '../../../model/pin/pin.ts'
import { FreshPins } from '../fresh-pins.ts'
import { listIpfs } from '../ipfs-pins.ts'
import type { Keeper, KeeperComponents, Task } from '../keeper.ts'
import { taskOf } from '../keeper.ts'
import { RetryLater } from '../retry-later.ts'
import { bestCandidates } from './best-candidates.ts'
import { FormerAllocations } from './former-allocations.ts'
import { Selection } from './selection.ts'

/**
 * `batchSize` is the number of candidate pins held in memory. `concurrency` is the number of root blocks read at a time
 * to determine pin sizes.
 */
const batchSize = 4096
const concurrency = 8
/** Timeout in ms for fetching a root block. */
const rootTimeout = 30_000
/** The budget counts as used up after this many consecutive pins do not fit. */
const maxOversized = 32
/** If more than this fraction of the budget is free after an eviction, the pinset is scanned again. */
const rescanThreshold = 0.05
/**
 * How long to collect new pins before handling them, in ms. Without this delay, the first pins of a burst would be
 * fetched and then evicted by later pins that take precedence.
 */
const batchDelay = 500
/** Minimum time in ms between two full pinset scans. */
const scanDelay = 1000
/**
 * Interval in ms between pinset scans when there are too many failed pins to remember. A pin counts as failed if its
 * root block cannot be fetched.
 */
const overflowDelay = 3_600_000
/** Maximum number of lists of new pins that wait for their size. */
const maxLists = 16
const never = 2 ** 31 - 1

/**
 * Returns true if the pin has explicit allocations. Such a pin is called "owed", because the cluster relies on this
 * peer to store it.
 */
const isOwed = (pin: Pin): boolean => !isEverywhere(pin)

/** Returns a keeper factory for a peer with a total storage budget of `budget` bytes. */
export const keepWithin = (budget: number) => (components: KeeperComponents): Keeper =>
  new BudgetKeeper(components, budget)

class BudgetKeeper implements Keeper {
  readonly isCountedOn = true
  readonly #components: KeeperComponents
  readonly #selection: Selection
  readonly #former: FormerAllocations
  readonly #fresh = new FreshPins()
  readonly #later: RetryLater
  readonly #waiting: Wakeable
  /**
   * The CIDs whose root blocks are being fetched to determine their size. If a pin is removed during the fetch, its CID
   * is deleted from this set so that the result is ignored.
   */
  readonly #considered = new Set<string>()
  /**
   * The pins that turned out to be larger than their root blocks claim. Maps each CID to the pin's known minimum size
   * in bytes.
   */
  readonly #larger = new Map<string, number>()
  /**
   * The point in the order of preference (see `rankFor`) at which the storage budget ran out. Pins from this rank on do
   * not fit.
   */
  #closedAt = Infinity
  /** True if some pin did not fit, and may fit once space is freed. */
  #hasMissed = false
  /** True if a pin allocated to this peer did not fit. */
  #owesMore = false
  #rescan = true
  #checked = false

  constructor (components: KeeperComponents, budget: number) {
    this.#components = components
    this.#selection = new Selection(components, budget)
    this.#former = new FormerAllocations(components)
    this.#later = new RetryLater(components.clock)
    this.#waiting = new Wakeable(components.clock)
  }

  /**
   * Bytes that can still be allocated to this peer. Space used by pins that are replicated on every peer counts as
   * free, because they can be evicted. If an allocated pin has failed to fit, less space than the average pin size is
   * reported as 0.
   */
  get budgetLeft (): number {
    const left = this.#selection.budget - this.#selection.owed
    return this.#owesMore && left < this.#selection.meanSize ? 0 : left
  }

  has (key: string): boolean {
    return this.#selection.has(key)
  }

  isSpare (cid: CID): boolean {
    return !this.#former.has(cid.toString())
  }

  refusal (cid: CID): Error {
    return this.#later.has(cid.toString())
      ? new CodedError("the file's size is unknown, because no reachable machine supplied its root block", {
        errorCode: 'content_unavailable'
      })
      : new CodedError(
        `the file does not fit in this machine's storage budget of ${this.#selection.budget} bytes. Raise pin_tracker.stateless.max_storage (--max-storage), or allocate the file to another machine`,
        { errorCode: 'out_of_space' }
      )
  }

  async load (): Promise<void> {
    await this.#former.load()
    for (const key of await this.#selection.load()) this.#queueUnpin(CID.parse(key))
  }

  async run (signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#components
    let scannedAt = 0
    const rescanIn = (): number =>
      this.#later.overflowed ? Math.max(0, overflowDelay - timeSince(clock, scannedAt)) : never
    while (!signal.aborted) {
      try {
        if (this.#fresh.size > 0) await clock.sleep(batchDelay, { signal })
        await this.#considerNew(signal)
        if (this.#rescan || rescanIn() === 0) {
          this.#rescan = false
          this.#later.forgetOverflow()
          await this.#scan(signal)
          scannedAt = clock.now()
          await clock.sleep(scanDelay, { signal })
        }
      } catch (error) {
        if (signal.aborted) return
        log.warn('failed to select the pins to store: %s', errorText(error))
        this.#rescan = true
        await pauseFor(clock, 10 * scanDelay, signal)
      }
      if (this.#fresh.size > 0 || this.#rescan) continue
      await this.#waiting.sleep(Math.min(this.#later.wait() ?? never, rescanIn()), signal)
    }
  }

  offer (pin: Pin): Task | undefined {
    const { cid } = pin
    const key = cid.toString()
    const task = taskOf(pin, this.#components.peerId)
    if (this.#selection.owes(key) && (task === 'remote' || !isOwed(pin))) this.#former.add(key)
    if (task === 'remote') {
      this.drop(cid)
      return 'remote'
    }
    if (this.#selection.has(key)) {
      // If the pin is no longer explicitly allocated to this peer, other pins may take its space, so reconsider the
      // pins that did not fit.
      if (this.#selection.owes(key) && !isOwed(pin)) this.#reopen()
      this.#write(this.#selection.owe(cid, isOwed(pin)))
      return 'pin'
    }
    if (this.#selection.rankOf(cid, isOwed(pin)) < this.#closedAt) {
      if (!this.#fresh.add(cid)) this.#rescan = true
      this.#waiting.wake()
    } else if (isOwed(pin)) return 'pin'
    this.#components.announce(pin, isOwed(pin) ? 'pin_queued' : 'remote')
    return undefined
  }

  drop (cid: CID): void {
    const key = cid.toString()
    this.#considered.delete(key)
    this.#fresh.delete(key)
    this.#later.delete(key)
    this.#larger.delete(key)
    if (this.#selection.has(key)) this.#release(key)
  }

  /**
   * Updates a pin's size with the bytes fetched so far. If the pin no longer fits in the budget, drops it and returns
   * false.
   */
  takes (cid: CID, bytes: number): boolean {
    const key = cid.toString()
    // Ignore a pin that this peer no longer intends to store. Other code removes its content.
    if (!this.#selection.has(key)) return true
    const gone = this.#selection.evictionsFor(key, bytes)
    for (const each of gone) this.#write(this.#selection.remove(each))
    this.#unpinEvicted(gone)
    if (this.#selection.grows(key, bytes)) return true
    if (this.#larger.size < batchSize) this.#larger.set(key, bytes + 1)
    this.#components.log.info('%s is larger than its root block declares, and exceeds the storage budget', cid)
    this.#release(key)
    this.#hasMissed = true
    this.#queueUnpin(cid)
    return false
  }

  ended (cid: CID, result: 'pinned' | 'unpinned'): void {
    if (result === 'pinned') this.#write(this.#selection.settle(cid.toString()))
    else this.#former.delete(cid.toString())
  }

  *awaited (): Generator<CID> {
    yield* this.#fresh.cids()
    yield* this.#later.cids()
    for (const key of this.#considered) yield CID.parse(key)
  }

  reconnected (): void {
    this.#later.resetBackoff()
    if (this.#later.overflowed) this.#rescan = true
    this.#waiting.wake()
  }

  /** Returns true if the pinset assigns the pin to this peer, regardless of the budget. */
  #isWanted (pin: Pin): boolean {
    return pin.type !== 'meta-pin' && isAllocatedTo(pin, this.#components.peerId)
  }

  /** Queues an unpin for a CID that this peer no longer stores. */
  #queueUnpin (cid: CID): void {
    this.#components.enqueue('remote', pinWith(cid))
  }

  #release (key: string): void {
    this.#write(this.#selection.remove(key))
    this.#reopen()
  }

  /** Queues unpins for evicted CIDs. They may be pinned again once space is freed. */
  #unpinEvicted (keys: readonly string[]): void {
    if (keys.length > 0) this.#hasMissed = true
    for (const key of keys) this.#queueUnpin(CID.parse(key))
  }

  /** Schedules a rescan, because pins that did not fit may fit now. */
  #reopen (): void {
    if (!this.#hasMissed) return
    this.#owesMore = false
    this.#closedAt = Infinity
    this.#rescan = true
    this.#waiting.wake()
  }

  #write (writing: Promise<unknown>): void {
    writing.catch((error: unknown) => {
      this.#components.log.error('failed to save the list of stored pins:', errorText(error))
    })
  }

  /** Considers new pins and pins that are due for a retry. */
  async #considerNew (signal: AbortSignal): Promise<void> {
    const rank = (cid: CID): number => this.#selection.rankOf(cid, false)
    const takeFresh = (): CID[] => this.#fresh.take().toSorted((a, b) => rank(a) - rank(b))
    const lists = [this.#later.due().map(({ cid }) => cid), takeFresh()]
    let missed = 0
    for (let list = lists.pop(); list !== undefined && missed < maxOversized; list = lists.pop()) {
      const next = list.splice(0, concurrency)
      if (list.length > 0) lists.push(list)
      missed = await this.#consider(next, signal, missed)
      // After an unreachable root, newer pins go first. A rescan finds the pins of a dropped list.
      if (this.#fresh.size > 0 && next.some((cid) => this.#later.has(cid.toString()))) lists.push(takeFresh())
      if (lists.length > maxLists && lists.splice(1, 1).length > 0) this.#rescan = true
    }
    // `#consider` stopped early, so scan the pinset again: a skipped pin may be allocated to this peer, and would take
    // precedence.
    if (missed >= maxOversized) this.#rescan = true
  }

  /**
   * Reads the size of each pin in turn, and stores those that fit in the budget. Returns the number of consecutive pins
   * that did not fit, continuing the count from `before`.
   */
  async #consider (cids: readonly CID[], signal: AbortSignal, before = 0): Promise<number> {
    let missed = before
    for (let at = 0; at < cids.length && missed < maxOversized; at += concurrency) {
      signal.throwIfAborted()
      const next = cids.slice(at, at + concurrency)
      for (const cid of next) this.#considered.add(cid.toString())
      const sized = await Promise.all(next.map(async (cid) => await this.#sized(cid, signal)))
      for (const found of sized) {
        if (found === undefined || !this.#considered.has(found.pin.cid.toString())) continue
        const gone = await this.#selection.place(found.pin.cid, found.size, isOwed(found.pin))
        if (gone === undefined) {
          this.#hasMissed = true
          // Count the pin as not fitting only if it is no larger than the whole budget. A larger pin says nothing about
          // how much space is left.
          if (found.size <= this.#selection.budget) missed++
          if (isOwed(found.pin)) {
            this.#owesMore = true
            this.#components.refuse(found.pin)
          }
          continue
        }
        missed = 0
        this.#unpinEvicted(gone)
        // The eviction freed much more space than the new pin needs, so scan for other pins that fit now.
        if (
          gone.length > 0 && this.#selection.budget - this.#selection.used > this.#selection.budget * rescanThreshold
        ) {
          this.#rescan = true
        }
        // Check again, because the pin may have been removed or evicted while `place` was writing to the store.
        if (this.#considered.has(found.pin.cid.toString()) && this.#selection.has(found.pin.cid.toString())) {
          this.#components.enqueue('pin', found.pin)
        }
      }
      this.#considered.clear()
    }
    return missed
  }

  /**
   * Returns the pin and the size that its root block states. Returns undefined if this peer should not store the pin,
   * or if the root block cannot be fetched.
   */
  async #sized (cid: CID, signal: AbortSignal): Promise<{ readonly pin: Pin, readonly size: number } | undefined> {
    const key = cid.toString()
    const pin = await this.#components.pinset.get(cid, { signal })
    if (pin === undefined || !this.#isWanted(pin) || this.#selection.has(key)) {
      this.#later.delete(key)
      return undefined
    }
    try {
      const root = await withTimeout(
        this.#components.clock,
        rootTimeout,
        { signal },
        async (options) => await this.#components.connector.blockGet(cid, { ...options, external: pin.external })
      )
      this.#later.delete(key)
      const stated = pin.maxDepth === 0 ? root.length : dagSize(cid, root) ?? root.length
      return { pin, size: Math.max(stated, this.#larger.get(key) ?? 0) }
    } catch (error) {
      signal.throwIfAborted()
      this.#components.log.debug('failed to get the size of %s: %s', cid, errorText(error))
      this.#later.add(pin)
      if (isOwed(pin) && this.#considered.has(key)) this.#components.refuse(pin)
      return undefined
    }
  }

  /**
   * Scans the pinset for pins that this peer does not store yet, and adds them in order of preference until the budget
   * is used up. Then unpins the local content that was not selected.
   */
  async #scan (signal: AbortSignal): Promise<void> {
    const held = await listIpfs(this.#components.connector, { signal })
    if (!this.#checked) await this.#check(signal)
    this.#checked = true
    this.#closedAt = Infinity
    this.#hasMissed = false
    let missed = 0
    for (let last = -1;;) {
      const batch = await bestCandidates(this.#components.pinset.pins({ signal }), batchSize, (pin) => {
        const [key, rank] = [pin.cid.toString(), this.#selection.rankOf(pin.cid, isOwed(pin))]
        return rank <= last || this.#selection.has(key) || this.#later.has(key) || !this.#isWanted(pin)
          ? Infinity
          : rank
      })
      for (let at = 0; at < batch.length && missed < maxOversized; at += concurrency) {
        // Handle new pins during the scan, which can take hours if many roots are unreachable.
        if (this.#fresh.size > 0) await this.#considerNew(signal)
        missed = await this.#consider(batch.slice(at, at + concurrency).map(({ cid }) => cid), signal, missed)
      }
      last = batch.at(-1)?.rank ?? Infinity
      if (missed >= maxOversized) {
        this.#closedAt = this.#selection.worstRank() ?? Infinity
        break
      }
      if (batch.length < batchSize) break
    }
    for await (const pin of this.#components.pinset.pins({ signal })) {
      const key = pin.cid.toString()
      if (this.#selection.has(key) || !this.#isWanted(pin)) continue
      if (isOwed(pin)) {
        if (held.includes(cidKey(pin.cid))) this.#former.add(key)
        // Report the pin as refused, because the budget was used up before the scan reached it.
        if (missed >= maxOversized && this.#owesMore && !this.#fresh.has(key)) this.#components.refuse(pin)
      } else if (held.includes(cidKey(pin.cid))) this.#queueUnpin(pin.cid)
    }
    this.#components.log.info('storage budget: %d of %d bytes used', this.#selection.used, this.#selection.budget)
  }

  /**
   * Drops the stored pins that are no longer assigned to this peer. This is needed because the pinset may have changed
   * while the tracker was stopped.
   */
  async #check (signal: AbortSignal): Promise<void> {
    for (const key of this.#selection.keys()) {
      signal.throwIfAborted()
      const pin = await this.#components.pinset.get(CID.parse(key), { signal })
      if (pin === undefined || !this.#isWanted(pin)) await this.#selection.remove(key)
    }
  }
}
