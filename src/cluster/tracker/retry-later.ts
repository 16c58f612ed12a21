/** A bounded set of failed pins, each with the time of its next attempt. The delay grows with every failure. */
import type { CID } from 'multiformats/cid'
import { backoffTime } from '../../base/async/backoff.ts'
import type { Clock } from '../../base/component.ts'
import type { Pin } from '../../model/pin/pin.ts'

/** Initial and maximum retry delay, in ms. */
const firstDelay = 60_000
const longestDelay = 3_600_000

interface Failed {
  readonly pin: Pin
  readonly attempts: number
  readonly at: number
  readonly lacksSpace: boolean
}

export class RetryLater {
  readonly #clock: Clock
  readonly #limit: number
  readonly #failed = new Map<string, Failed>()
  /** True if some failures were dropped because the set was full. */
  #overflowed = false

  constructor (clock: Clock, limit = 5000) {
    this.#clock = clock
    this.#limit = limit
  }

  get overflowed (): boolean {
    return this.#overflowed
  }

  forgetOverflow (): void {
    this.#overflowed = false
  }

  /**
   * Schedules a retry. Set `lacksSpace` if the pin failed for lack of space, so that it is retried sooner when space is
   * freed.
   */
  add (pin: Pin, lacksSpace = false): void {
    const key = pin.cid.toString()
    const attempts = (this.#failed.get(key)?.attempts ?? 0) + 1
    if (this.#failed.size >= this.#limit && !this.#failed.has(key)) {
      this.#overflowed = true
      return
    }
    this.#failed.set(key, {
      pin,
      attempts,
      at: this.#clock.now() + backoffTime(attempts, firstDelay, longestDelay),
      lacksSpace
    })
  }

  delete (key: string): void {
    this.#failed.delete(key)
  }

  /**
   * Reschedules the pins that failed for lack of space, so that they are retried sooner. A pin that failed once is
   * retried immediately. Each further failure adds a minute of delay.
   */
  spaceFreed (): void {
    for (const [key, failed] of this.#failed) {
      const at = this.#clock.now() + firstDelay * (failed.attempts - 1)
      if (failed.lacksSpace && at < failed.at) this.#failed.set(key, { ...failed, at })
    }
  }

  /** Resets all backoffs and makes every pin due now. Call this when the cause of the failures has gone. */
  resetBackoff (): void {
    for (const [key, failed] of this.#failed) this.#failed.set(key, { ...failed, attempts: 0, at: this.#clock.now() })
  }

  has (key: string): boolean {
    return this.#failed.has(key)
  }

  cids (): readonly CID[] {
    return [...this.#failed.values()].map(({ pin }) => pin.cid)
  }

  /** Returns the time in ms until the next retry, or undefined if none is scheduled. */
  wait (): number | undefined {
    let next: number | undefined
    for (const { at } of this.#failed.values()) if (next === undefined || at < next) next = at
    return next === undefined ? undefined : this.#left(next)
  }

  /**
   * Returns the pins that are due for a retry. Their next retry is postponed by the maximum delay, so that they are not
   * returned again while this retry runs.
   */
  due (): readonly Pin[] {
    const now = this.#clock.now()
    const due = [...this.#failed].filter(([, { at }]) => this.#left(at) === 0)
    for (const [key, failed] of due) this.#failed.set(key, { ...failed, at: now + longestDelay })
    return due.map(([, { pin }]) => pin)
  }

  /**
   * Returns the time in ms until `at`. If `at` is further away than the maximum retry delay, the clock must have been
   * set back, so this returns 0.
   */
  #left (at: number): number {
    const left = at - this.#clock.now()
    return left > longestDelay ? 0 : Math.max(0, left)
  }
}
