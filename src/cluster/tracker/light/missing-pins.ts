/**
 * Finds the pins that a light peer should fetch next. There is no list of all missing pins: they are found by comparing
 * the pinset with the IPFS pins, and only recent pins and recent failures are remembered.
 */
import type { CID } from 'multiformats/cid'
import { Wakeable } from '../../../base/async/wakeable-sleep.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { cidKey } from '../../../model/pin/keys.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { isEverywhere, pinWith } from '../../../model/pin/pin.ts'
import { FreshPins } from '../fresh-pins.ts'
import { IpfsPins } from '../ipfs-pins.ts'
import type { KeeperComponents } from '../keeper.ts'
import { RetryLater } from '../retry-later.ts'

/** Returns true if storing the pin is optional for a light peer. */
export const isVoluntary = (pin: Pin): boolean => isEverywhere(pin) && pin.type !== 'meta-pin'

/**
 * Delays in ms before the pinset is scanned again. `rescanInterval` applies if there were too many failed pins to
 * remember, and `failedInterval` applies if the scan itself failed.
 */
const rescanInterval = 3_600_000
const failedInterval = 60_000

/** A pin to fetch. `found` is true if it comes from a pinset scan, and may therefore be outdated. */
export interface Candidate {
  readonly pin: Pin
  readonly found: boolean
}

type Components = Pick<KeeperComponents, 'connector' | 'pinset' | 'clock' | 'log'>

export class MissingPins {
  readonly #components: Components
  /** New pins whose content is not stored locally. */
  readonly #recent = new FreshPins()
  readonly #later: RetryLater
  #rescan = true
  /** The IPFS pins at the start of the current pinset scan, plus those pinned since. */
  #held: IpfsPins | undefined
  readonly #waiting: Wakeable

  constructor (components: Components) {
    this.#components = components
    this.#later = new RetryLater(components.clock)
    this.#waiting = new Wakeable(components.clock)
  }

  /** Queues a new pin ahead of the retries. */
  add (cid: CID): void {
    if (!this.#recent.add(cid)) this.#rescan = true
    this.#waiting.wake()
  }

  /** Requests a full pinset scan. */
  rescan (): void {
    this.#rescan = true
    this.#waiting.wake()
  }

  /** Schedules a retry. */
  failed (pin: Pin, lacksSpace: boolean): void {
    this.#later.add(pin, lacksSpace)
    // Wake the loop in `candidates`, because it may otherwise sleep past the time of this retry.
    this.#waiting.wake()
  }

  pinned ({ cid, maxDepth }: Pin): void {
    this.cancelRetry(cid)
    this.#held?.add(cidKey(cid), maxDepth === 0 ? 'direct' : 'recursive')
  }

  cancelRetry (cid: CID): void {
    this.#later.delete(cid.toString())
  }

  delete (cid: CID): void {
    this.#recent.delete(cid.toString())
    this.cancelRetry(cid)
  }

  /** Yields the CIDs that are queued or waiting for a retry. */
  *cids (): Generator<CID> {
    yield* this.#recent.cids()
    yield* this.#later.cids()
  }

  /** Retries the pins that failed for lack of space. */
  spaceFreed (): void {
    this.#later.spaceFreed()
    this.#waiting.wake()
  }

  resetBackoff (): void {
    this.#later.resetBackoff()
    this.#waiting.wake()
  }

  /** Yields the pins to fetch until the signal aborts, and waits while there are none. */
  async *candidates (signal: AbortSignal): AsyncGenerator<Candidate, void> {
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
          if (!signal.aborted) log.warn('failed to scan for missing pins: %s', errorText(error))
        }
      } else if (this.#recent.size === 0 && this.#later.wait() !== 0) {
        await this.#waiting.sleep(Math.min(this.#later.wait() ?? Infinity, rescanIn), signal)
      }
    }
  }

  /**
   * Yields the current version of each pin that is due for a retry. Newly added pins are yielded ahead of the retries.
   */
  async *#known (): AsyncGenerator<Candidate, void> {
    yield* this.#newest()
    for (const { cid } of this.#later.due()) {
      const pin = await this.current(cid)
      if (pin !== undefined) yield { pin, found: false }
      yield* this.#newest()
    }
  }

  /** Yields newly added pins, except pins that have already failed and are waiting for a retry. */
  async *#newest (): AsyncGenerator<Candidate, void> {
    for (let cid = this.#recent.pop(); cid !== undefined; cid = this.#recent.pop()) {
      const pin = await this.current(cid)
      if (pin !== undefined && !this.#later.has(cid.toString())) yield { pin, found: false }
    }
  }

  /** Reads the pin from the pinset. Returns undefined unless it is optional for this peer (see `isVoluntary`). */
  async current (cid: CID): Promise<Pin | undefined> {
    try {
      const pin = await this.#components.pinset.get(cid)
      if (pin !== undefined && isVoluntary(pin)) return pin
      this.#later.delete(cid.toString())
    } catch (error) {
      this.#components.log.debug('failed to read pin %s: %s', cid, errorText(error))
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
        if (isVoluntary(pin) && this.isMissing(pin)) yield { pin, found: true }
      }
    } finally {
      this.#held = undefined
    }
  }

  /** Returns true if the pin is neither stored in IPFS nor waiting for a retry. */
  isMissing ({ cid, maxDepth }: Pin): boolean {
    return this.#held?.has(cidKey(cid), maxDepth) !== true && !this.#later.has(cid.toString())
  }
}
