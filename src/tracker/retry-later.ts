/** A bounded set of failed pins, each with the time of its next attempt. The pause grows with every failure. */
import type { CID } from 'multiformats/cid'
import { backoffTime } from '../async/backoff.ts'
import type { Clock } from '../component.ts'
import type { Pin } from '../pin/pin.ts'

/** Ms before the first retry, and before any. */
const firstDelay = 60_000
const longestDelay = 3_600_000

interface Failed {
  readonly pin: Pin
  readonly attempts: number
  readonly at: number
  readonly lacksRoom: boolean
}

export class RetryLater {
  readonly #clock: Clock
  readonly #limit: number
  readonly #failed = new Map<string, Failed>()
  /** Some could not be remembered. */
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

  /** `lacksRoom`: it may fit as soon as something else goes. */
  add (pin: Pin, lacksRoom = false): void {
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
      lacksRoom
    })
  }

  delete (key: string): void {
    this.#failed.delete(key)
  }

  /** Something was removed. Pins that lacked room are tried at once; each failure beyond the first adds a minute. */
  roomWasMade (): void {
    for (const [key, failed] of this.#failed) {
      const at = this.#clock.now() + firstDelay * (failed.attempts - 1)
      if (failed.lacksRoom && at < failed.at) this.#failed.set(key, { ...failed, at })
    }
  }

  /** What they failed for has ended: all are due, as if they had not failed before. */
  forgive (): void {
    for (const [key, failed] of this.#failed) this.#failed.set(key, { ...failed, attempts: 0, at: this.#clock.now() })
  }

  has (key: string): boolean {
    return this.#failed.has(key)
  }

  cids (): readonly CID[] {
    return [...this.#failed.values()].map(({ pin }) => pin.cid)
  }

  /** Ms until the next is due; undefined where none waits. */
  wait (): number | undefined {
    let next: number | undefined
    for (const { at } of this.#failed.values()) if (next === undefined || at < next) next = at
    return next === undefined ? undefined : this.#left(next)
  }

  /** Those whose time has come; they are put off until they are deleted or fail again. */
  due (): readonly Pin[] {
    const now = this.#clock.now()
    const due = [...this.#failed].filter(([, { at }]) => this.#left(at) === 0)
    for (const [key, failed] of due) this.#failed.set(key, { ...failed, at: now + longestDelay })
    return due.map(([, { pin }]) => pin)
  }

  /** Ms until then. Further away than any delay: the clock was put back. */
  #left (at: number): number {
    const left = at - this.#clock.now()
    return left > longestDelay ? 0 : Math.max(0, left)
  }
}
