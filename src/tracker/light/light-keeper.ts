/**
 * Keeps pins that are pinned everywhere on a light peer: as many as it has room for, a few at a time. Nobody counts on
 * a light peer, so a pin that it does not keep is no error.
 *
 * There is no list of what is missing. The pinset is compared with the IPFS, and only recent pins and recent failures
 * are remembered.
 */
import { CID } from 'multiformats/cid'
import { abortWith, pauseFor } from '../../async/signals.ts'
import { Wakeable } from '../../async/wakeable-sleep.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText, timeSince } from '../../component.ts'
import { isStorageFull } from '../../ipfs/errors.ts'
import type { PinProgressOptions } from '../../ipfs/ipfs.ts'
import { ProgressWatch } from '../../ipfs/progress-watch.ts'
import { cidKey } from '../../pin/keys.ts'
import type { Pin } from '../../pin/pin.ts'
import { isEverywhere, pinWith } from '../../pin/pin.ts'
import { FreshPins } from '../fresh-pins.ts'
import { IpfsPins } from '../ipfs-pins.ts'
import type { Keeper, KeeperComponents, Task } from '../keeper.ts'
import { taskOf } from '../keeper.ts'
import { RetryLater } from '../retry-later.ts'
import type { RoomMaker } from '../space-reclaimer.ts'
import { Bookings, TooLargeError } from './bookings.ts'

/** This peer is light: others do not count on it. Times in ms. */
export interface LightOptions {
  /** Keep what is pinned everywhere, as far as there is room; otherwise nothing of it. */
  readonly keepEverywhere: boolean
  /** Pins fetched at the same time. @default 4 */
  readonly concurrency?: number | undefined
  /** An attempt that gets no block for this long makes way. @default 20_000 */
  readonly patience?: number | undefined
  /**
   * Called before each block that is fetched. It waits while others need the machine, and throws a StorageFullError
   * when there are enough copies.
   * @default as fast as they come
   */
  readonly pace?: PinProgressOptions['pace']
  /** With `pace`: bytes that more copies may take. One that is larger is not begun. @default it shows when they are here */
  readonly room?: (() => Promise<number>) | undefined
  /** Pause where there is no room; it doubles, up to 128 times, while there is none. @default a minute */
  readonly fullPause?: number | undefined
}

/** A pin that is this peer's own choice where it is light. */
const isVoluntary = (pin: Pin): boolean => isEverywhere(pin) && pin.type !== 'meta-pin'

/**
 * New pins that are tried at once, before they have to wait for their turn. One that gets no block for this long (ms)
 * must wait.
 */
const looksAtOnce = 16
const hurry = 1000
/** Ms between two looks at the whole pinset where not everything could be remembered, and after one that failed. */
const rescanInterval = 3_600_000
const failedInterval = 60_000
/** Most ms between two looks for what is here already. The machine may have slept in the middle of one. */
const longestPause = 10_000
/** Of so many pins in a row none was small enough: there is no room. */
const maxMisfits = 16
/** Ms between two progress events of one pin. */
const progressInterval = 250

/** `found`: by comparing, so that it may be outdated. */
interface Candidate {
  readonly pin: Pin
  readonly found: boolean
}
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
  /** Not looked at yet, and those that have to be fetched. */
  readonly #fresh = new FreshPins()
  readonly #recent = new FreshPins()
  readonly #later: RetryLater
  readonly #running = new Map<string, Attempt>()
  #rescan = true
  /** What the IPFS held when the comparison with the pinset began, and what was kept since. */
  #held: IpfsPins | undefined
  readonly #waiting: Wakeable
  readonly #waitingForFresh: Wakeable
  readonly #room: RoomMaker
  readonly #bookings: Bookings
  /** Pins in a row that were too large. */
  #misfits = 0

  constructor (
    components: KeeperComponents,
    { keepEverywhere, concurrency = 4, patience = 20_000, pace, room = async () => Infinity }: LightOptions
  ) {
    this.#components = components
    this.#options = { keepEverywhere, concurrency, patience, pace }
    this.#bookings = new Bookings(room)
    this.#later = new RetryLater(components.clock)
    this.#waiting = new Wakeable(components.clock)
    this.#waitingForFresh = new Wakeable(components.clock)
    this.#room = components.roomMaker
  }

  /** Until the signal fires; never rejects. */
  async run (signal: AbortSignal): Promise<void> {
    const source = this.#candidates(signal)
    const { keepEverywhere, concurrency } = this.#options
    await Promise.all(
      keepEverywhere
        ? [this.#keepWhatIsHere(signal), ...Array.from({ length: concurrency }, () => this.#work(source, signal))]
        : [this.#release(signal)]
    )
    await this.#room.ready()
  }

  has (): boolean {
    return true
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

  /** A voluntary pin; `after`: work on it that must end first. */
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
    this.#later.delete(pin.cid.toString())
    if (!this.#fresh.add(pin.cid)) {
      this.#rescan = true
      this.#waiting.wake()
    }
    this.#waitingForFresh.wake()
  }

  drop (cid: CID): void {
    void this.makeWay(cid)
  }

  /** The attempt that was cancelled ends with the promise. */
  makeWay (cid: CID): Promise<void> | undefined {
    const key = cid.toString()
    this.#fresh.delete(key)
    this.#recent.delete(key)
    this.#later.delete(key)
    const attempt = this.#running.get(key)
    attempt?.abort.abort(new Error('context canceled'))
    return attempt?.done
  }

  *awaited (): Generator<CID> {
    yield* this.#fresh.cids()
    yield* this.#recent.cids()
    yield* this.#later.cids()
    for (const key of this.#running.keys()) yield CID.parse(key)
  }

  /** Where something was unpinned, there may be room. */
  ended (_cid: CID, result: 'pinned' | 'unpinned'): void {
    if (result === 'pinned') return
    this.#later.roomWasMade()
    this.#waiting.wake()
  }

  reconnected (): void {
    this.#later.forgive()
    this.#waiting.wake()
  }

  async #work (source: AsyncGenerator<Candidate, void>, signal: AbortSignal): Promise<void> {
    for (;;) {
      const next = await source.next()
      if (next.done === true || signal.aborted) return
      const { pin: candidate, found } = next.value
      const pin = found ? await this.#current(candidate.cid) : candidate
      // Others may have tried it since the candidate was found.
      if (pin !== undefined && (!found || this.#isMissing(pin))) await this.#try(pin, this.#options.patience, signal)
      await this.#room.ready()
    }
  }

  /** Pins whose content was added here do not wait. */
  async #keepWhatIsHere (signal: AbortSignal): Promise<void> {
    const { connector, clock } = this.#components
    while (!signal.aborted) {
      if (this.#fresh.size === 0) await this.#waitingForFresh.sleep(Infinity, signal)
      let looking = 0
      const batch = this.#fresh.size
      for (let looks = 0; looks < batch; looks++) {
        const cid = this.#fresh.pop()
        if (cid === undefined) break
        const begun = clock.now()
        const isHere = looks < looksAtOnce
          && await connector.blockGetLocal(cid, { signal }).catch(() => undefined) !== undefined
        const pin = isHere ? await this.#current(cid) : undefined
        looking += clock.now() - begun
        if (pin === undefined || !await this.#try(pin, hurry, signal)) this.#remember(cid)
      }
      // While many come (the pinset is fetched), others need the store more.
      if (looking > 0) await pauseFor(clock, Math.min(4 * looking, longestPause), signal)
    }
  }

  #remember (cid: CID): void {
    if (!this.#recent.add(cid)) this.#rescan = true
    this.#waiting.wake()
  }

  /** True where it is kept now; one that somebody is at already is left to them. */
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

  /** Never rejects; true where it is kept now. */
  async #attempt (pin: Pin, patience: number, abort: AbortController, signal: AbortSignal): Promise<boolean> {
    const part = abortWith(abort, signal)
    const watch = new ProgressWatch(pin.cid, patience, abort.signal)
    const key = pin.cid.toString()
    const { pace } = this.#options
    const { clock } = this.#components
    let shownAt = 0
    try {
      await this.#components.connector.pin(pin, {
        signal: watch.signal,
        pace: pace && (async (given) => {
          await this.#book(pin.cid, given)
          await pace(given)
        }),
        onBytes: patience === hurry ? undefined : () => {
          watch.moved()
        },
        onProgress: (blocks, bytes) => {
          this.#bookings.came(key, bytes ?? 0)
          if (!watch.grew(blocks) || timeSince(clock, shownAt) < progressInterval) return
          shownAt = clock.now()
          this.#components.announce(pin, 'remote', { cid: pin.cid, blocks, bytes })
        }
      })
      this.#later.delete(key)
      this.#misfits = 0
      this.#room.fitted()
      this.#held?.add(cidKey(pin.cid), pin.maxDepth === 0 ? 'direct' : 'recursive')
      if (!abort.signal.aborted) this.#components.onKept(pin)
      return true
    } catch (error) {
      if (abort.signal.aborted) return false
      this.#components.log.debug('%s is not kept here: %s', pin.cid, errorText(error))
      const isTooLarge = error instanceof TooLargeError
      const lacksRoom = isTooLarge || isStorageFull(error)
      if (patience !== hurry) {
        this.#later.add(pin, lacksRoom)
        // Who looks for the next one may be asleep for longer.
        this.#waiting.wake()
      }
      // A smaller one may fit.
      if (lacksRoom && !(isTooLarge && ++this.#misfits < maxMisfits)) this.#room.full(signal)
      return false
    } finally {
      this.#bookings.end(key)
      watch.clear()
      part()
    }
  }

  /** Before a block is fetched. The root, which is fetched first, tells how many will follow. */
  async #book (cid: CID, { signal }: AbortOptions): Promise<void> {
    if (this.#bookings.has(cid.toString())) return
    const root = await this.#components.connector.blockGetLocal(cid, { signal })
    if (root !== undefined) await this.#bookings.begin(cid, root)
  }

  async *#candidates (signal: AbortSignal): AsyncGenerator<Candidate, void> {
    const { clock, log } = this.#components
    let scannedAt = 0
    let failed = false
    while (!signal.aborted) {
      yield* this.#known()
      const rescanIn = (failed ? failedInterval : this.#later.overflowed ? rescanInterval : Infinity)
        - timeSince(clock, scannedAt)
      if (this.#rescan || rescanIn <= 0) {
        this.#rescan = failed = false
        this.#later.forgetOverflow()
        scannedAt = clock.now()
        try {
          yield* this.#scan(signal)
        } catch (error) {
          failed = true
          if (!signal.aborted) log.warn('what is missing here could not be found out: %s', errorText(error))
        }
      } else if (this.#recent.size === 0 && this.#later.wait() !== 0) {
        await this.#waiting.sleep(Math.min(this.#later.wait() ?? Infinity, rescanIn), signal)
      }
    }
  }

  /** Those whose time has come again, and always recent ones before them; as the pinset has them now. */
  async *#known (): AsyncGenerator<Candidate, void> {
    yield* this.#newest()
    for (const { cid } of this.#later.due()) {
      const pin = await this.#current(cid)
      if (pin !== undefined) yield { pin, found: false }
      yield* this.#newest()
    }
  }

  /** Recent pins. Those that were tried since they came wait for their time. */
  async *#newest (): AsyncGenerator<Candidate, void> {
    for (let cid = this.#recent.pop(); cid !== undefined; cid = this.#recent.pop()) {
      const pin = await this.#current(cid)
      if (pin !== undefined && !this.#later.has(cid.toString())) yield { pin, found: false }
    }
  }

  /** The voluntary pin that the pinset holds now. */
  async #current (cid: CID): Promise<Pin | undefined> {
    try {
      const pin = await this.#components.pinset.get(cid)
      if (pin !== undefined && isVoluntary(pin)) return pin
      this.#later.delete(cid.toString())
    } catch (error) {
      this.#components.log.debug('%s is not looked at: %s', cid, errorText(error))
      this.#later.add(pinWith(cid))
      this.#waiting.wake()
    }
    return undefined
  }

  async *#scan (signal: AbortSignal): AsyncGenerator<Candidate, void> {
    const held = new IpfsPins()
    try {
      this.#held = held
      for await (const { cid, status } of this.#components.connector.pins({ signal })) held.add(cidKey(cid), status)
      for await (const pin of this.#components.pinset.pins({ signal })) {
        if (this.#recent.size > 0) yield* this.#known()
        if (isVoluntary(pin) && this.#isMissing(pin)) yield { pin, found: true }
      }
    } finally {
      this.#held = undefined
    }
  }

  /** Neither held nor tried lately. */
  #isMissing ({ cid, maxDepth }: Pin): boolean {
    return this.#held?.has(cidKey(cid), maxDepth) !== true && !this.#later.has(cid.toString())
  }

  /** Gives up what was kept before; never rejects. */
  async #release (signal: AbortSignal): Promise<void> {
    const { connector, pinset, log } = this.#components
    try {
      for await (const { cid } of connector.pins({ signal })) {
        const pin = await pinset.get(cid, { signal })
        if (pin !== undefined && isVoluntary(pin)) await connector.unpin(cid, { signal })
      }
    } catch (error) {
      if (!signal.aborted) log.warn('what is pinned everywhere could not be given up: %s', errorText(error))
    }
  }
}
