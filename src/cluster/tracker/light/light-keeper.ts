/**
 * Decides which pins a light peer stores, and fetches them a few at a time. A light peer stores pins that are
 * replicated on every peer, as far as its space allows. Failing to store a pin is not an error, because the cluster
 * does not rely on light peers.
 */
import { CID } from 'multiformats/cid'
import { abortWith, pauseFor } from '../../../base/async/signals.ts'
import { Wakeable } from '../../../base/async/wakeable-sleep.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { ProgressWatch } from '../../../content/ipfs/progress-watch.ts'
import type { PinProgressOptions } from '../../../model/blocks/connector.ts'
import { isStorageFull } from '../../../model/blocks/errors.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { FreshPins } from '../fresh-pins.ts'
import type { Keeper, KeeperComponents, Task } from '../keeper.ts'
import { taskOf } from '../keeper.ts'
import type { SpaceReclaimer } from '../space-reclaimer.ts'
import { type Candidate, isVoluntary, MissingPins } from './missing-pins.ts'
import { Reservations, TooLargeError } from './reservations.ts'

/** Options of a light peer, which other peers do not rely on. Times are in ms. */
export interface LightOptions {
  /** Whether to store the pins that are replicated on every peer, as far as space allows. */
  readonly keepEverywhere: boolean
  /** Pins fetched at the same time. @default 4 */
  readonly concurrency?: number | undefined
  /** Time in ms without a new block after which a pin attempt is abandoned. @default 20_000 */
  readonly patience?: number | undefined
  /**
   * Called before each block is fetched, to throttle fetching. The function should wait while the machine is busy with
   * other work. It should throw StorageFullError if no more content should be stored. If omitted, fetching is not
   * throttled.
   */
  readonly pace?: PinProgressOptions['pace']
  /**
   * Returns the number of bytes available for more content, so that the peer does not start to fetch a DAG that cannot
   * fit. It is used only if `pace` is also set. If omitted, a lack of space is detected only during the download.
   */
  readonly room?: (() => Promise<number>) | undefined
  /**
   * Delay before retrying when storage is full. Doubles while it stays full, up to 128 times this value.
   * @default 60_000
   */
  readonly fullPause?: number | undefined
}

/**
 * Maximum number of new pins per round that are checked for locally stored content. A pin with local content skips the
 * queue, unless pinning it stalls for `quickTimeout` ms.
 */
const maxQuickChecks = 16
const quickTimeout = 1000
/**
 * Maximum delay in ms between checks for locally stored content. The delay grows with the duration of the last check,
 * so without this cap it would be huge if the machine slept during that check.
 */
const maxDelay = 10_000
/** Number of consecutive oversized pins after which storage counts as full. */
const maxOversized = 16
/** Minimum time in ms between two progress events for one pin. */
const progressInterval = 250

interface Attempt {
  readonly maxDepth: number
  readonly abort: AbortController
  readonly done: Promise<void>
}

export class LightKeeper implements Keeper {
  readonly isCountedOn = false
  readonly #components: KeeperComponents
  readonly #options:
    & {
      readonly [Key in Exclude<keyof LightOptions, 'fullPause' | 'pace' | 'room'>]-?: Exclude<
        LightOptions[Key],
        undefined
      >
    }
    & Pick<LightOptions, 'pace'>
  /** New pins that have not been checked for local content. */
  readonly #fresh = new FreshPins()
  readonly #missing: MissingPins
  readonly #running = new Map<string, Attempt>()
  readonly #waitingForFresh: Wakeable
  readonly #reclaimer: SpaceReclaimer
  readonly #reservations: Reservations
  /** Number of consecutive pins that were too large. */
  #oversized = 0

  constructor (
    components: KeeperComponents,
    { keepEverywhere, concurrency = 4, patience = 20_000, pace, room = async () => Infinity }: LightOptions
  ) {
    this.#components = components
    this.#options = { keepEverywhere, concurrency, patience, pace }
    this.#reservations = new Reservations(room)
    this.#missing = new MissingPins(components)
    this.#waitingForFresh = new Wakeable(components.clock)
    this.#reclaimer = components.roomMaker
  }

  /** Runs until the signal aborts. Never rejects. */
  async run (signal: AbortSignal): Promise<void> {
    const source = this.#missing.candidates(signal)
    const { keepEverywhere, concurrency } = this.#options
    await Promise.all(
      keepEverywhere
        ? [this.#pinLocalContent(signal), ...Array.from({ length: concurrency }, () => this.#work(source, signal))]
        : [this.#release(signal)]
    )
    await this.#reclaimer.ready()
  }

  has (): boolean {
    return true
  }

  declines (pin: Pin): boolean {
    return !this.#options.keepEverywhere && isVoluntary(pin)
  }

  offer (pin: Pin): Task | undefined {
    if (!isVoluntary(pin)) return taskOf(pin, this.#components.peerId)
    this.#add(pin, this.#components.takeOver(pin.cid))
    return undefined
  }

  async retry (cid: CID, options?: AbortOptions): Promise<void> {
    const pin = await this.#components.pinset.get(cid, options)
    if (pin !== undefined && isVoluntary(pin)) this.#add(pin)
  }

  /**
   * Queues a pin that this light peer may choose not to store. `after` is earlier work on the pin that must finish
   * first.
   */
  #add (pin: Pin, after?: Promise<void>): void {
    if (!this.#options.keepEverywhere) return
    const running = this.#running.get(pin.cid.toString())
    const before = after
      ?? (running === undefined || running.maxDepth === pin.maxDepth ? undefined : this.makeWay(pin.cid))
    if (before !== undefined) {
      void before.then(() => {
        this.#add(pin)
      })
      return
    }
    this.#missing.cancelRetry(pin.cid)
    if (!this.#fresh.add(pin.cid)) this.#missing.rescan()
    this.#waitingForFresh.wake()
  }

  drop (cid: CID): void {
    void this.makeWay(cid)
  }

  /** Cancels any attempt on the CID. The promise resolves when that attempt has ended. */
  makeWay (cid: CID): Promise<void> | undefined {
    const key = cid.toString()
    this.#fresh.delete(key)
    this.#missing.delete(cid)
    const attempt = this.#running.get(key)
    attempt?.abort.abort(new Error('context canceled'))
    return attempt?.done
  }

  *awaited (): Generator<CID> {
    yield* this.#fresh.cids()
    yield* this.#missing.cids()
    for (const key of this.#running.keys()) yield CID.parse(key)
  }

  /**
   * Handles a completed pin or unpin. An unpin may have freed space, so pins that failed for lack of space are retried.
   */
  ended (_cid: CID, result: 'pinned' | 'unpinned'): void {
    if (result === 'unpinned') this.#missing.spaceFreed()
  }

  reconnected (): void {
    this.#missing.resetBackoff()
  }

  async #work (source: AsyncGenerator<Candidate, void>, signal: AbortSignal): Promise<void> {
    for (;;) {
      const next = await source.next()
      if (next.done === true || signal.aborted) return
      const { pin: candidate, found } = next.value
      const pin = found ? await this.#missing.current(candidate.cid) : candidate
      // Check that a pin found by a pinset scan is still missing, because another worker may have tried it since.
      if (pin !== undefined && (!found || this.#missing.isMissing(pin))) {
        await this.#try(pin, this.#options.patience, signal)
      }
      await this.#reclaimer.ready()
    }
  }

  /** Pins new CIDs immediately if their content is already stored locally, so that they need not wait in the queue. */
  async #pinLocalContent (signal: AbortSignal): Promise<void> {
    const { connector, clock } = this.#components
    while (!signal.aborted) {
      if (this.#fresh.size === 0) await this.#waitingForFresh.sleep(Infinity, signal)
      let checkTime = 0
      const batch = this.#fresh.size
      for (let checks = 0; checks < batch; checks++) {
        const cid = this.#fresh.pop()
        if (cid === undefined) break
        const startedAt = clock.now()
        // A read error counts as "not stored", so the pin joins the normal queue.
        const isLocal = checks < maxQuickChecks
          && await connector.blockGetLocal(cid, { signal }).catch(() => undefined) !== undefined
        const pin = isLocal ? await this.#missing.current(cid) : undefined
        checkTime += clock.now() - startedAt
        if (pin === undefined || !await this.#try(pin, quickTimeout, signal)) this.#missing.add(cid)
      }
      // Back off while many pins arrive, as during a pinset sync, to leave datastore capacity for other work.
      if (checkTime > 0) await pauseFor(clock, Math.min(4 * checkTime, maxDelay), signal)
    }
  }

  /** Tries to pin a CID, unless an attempt is already running. Returns true if this call pinned it. */
  async #try (pin: Pin, patience: number, signal: AbortSignal): Promise<boolean> {
    const key = pin.cid.toString()
    if (this.#running.has(key)) return false
    const abort = new AbortController()
    let kept = false
    const done = this.#attempt(pin, patience, abort, signal).then((result) => {
      kept = result
    })
    this.#running.set(key, { maxDepth: pin.maxDepth, abort, done })
    await done
    this.#running.delete(key)
    return kept
  }

  /** Returns true if the pin is now stored. Never rejects. */
  async #attempt (pin: Pin, patience: number, abort: AbortController, signal: AbortSignal): Promise<boolean> {
    const unlink = abortWith(abort, signal)
    const watch = new ProgressWatch(pin.cid, patience, abort.signal)
    const key = pin.cid.toString()
    const { pace } = this.#options
    const { clock } = this.#components
    let shownAt = 0
    try {
      await this.#components.connector.pin(pin, {
        signal: watch.signal,
        pace: pace && (async (given) => {
          await this.#reserve(pin.cid, given)
          await pace(given)
        }),
        onBytes: patience === quickTimeout ? undefined : () => {
          watch.moved()
        },
        onProgress: (blocks, bytes) => {
          this.#reservations.progress(key, bytes ?? 0)
          if (!watch.grew(blocks) || timeSince(clock, shownAt) < progressInterval) return
          shownAt = clock.now()
          this.#components.announce(pin, 'remote', { cid: pin.cid, blocks, bytes })
        }
      })
      this.#missing.pinned(pin)
      this.#oversized = 0
      this.#reclaimer.fitted()
      if (!abort.signal.aborted) this.#components.onKept(pin)
      return true
    } catch (error) {
      if (abort.signal.aborted) return false
      this.#components.log.debug('failed to pin %s: %s', pin.cid, errorText(error))
      const isTooLarge = error instanceof TooLargeError
      const lacksSpace = isTooLarge || isStorageFull(error)
      if (patience !== quickTimeout) this.#missing.failed(pin, lacksSpace)
      // One oversized pin does not mean that storage is full, because a smaller one may fit.
      if (lacksSpace && !(isTooLarge && ++this.#oversized < maxOversized)) this.#reclaimer.full(signal)
      return false
    } finally {
      this.#reservations.end(key)
      watch.clear()
      unlink()
    }
  }

  /** Reserves space before a block is fetched. The root block, which is fetched first, gives the total size. */
  async #reserve (cid: CID, { signal }: AbortOptions): Promise<void> {
    if (this.#reservations.has(cid.toString())) return
    const root = await this.#components.connector.blockGetLocal(cid, { signal })
    if (root !== undefined) await this.#reservations.begin(cid, root)
  }

  /** Queues unpins for the content that is pinned everywhere. Retention keeps any only copy. Never rejects. */
  async #release (signal: AbortSignal): Promise<void> {
    const { connector, pinset, log } = this.#components
    try {
      for await (const { cid } of connector.pins({ signal })) {
        const pin = await pinset.get(cid, { signal })
        if (pin !== undefined && isVoluntary(pin)) this.#components.enqueue('remote', pin)
      }
    } catch (error) {
      if (!signal.aborted) {
        log.warn(
          "failed to remove this peer's copies of the pins that are replicated on all peers: %s",
          errorText(error)
        )
      }
    }
  }
}
