/** Exponential backoff: the delay before a retry doubles after each consecutive failure. */
import { LruMap } from '../collections/bounded-map.ts'
import type { Clock } from '../component.ts'
import { timeSince } from '../component.ts'

/** Returns the delay after `failures` consecutive failures, in the unit of `first`. */
export const backoffTime = (failures: number, first: number, longest: number): number =>
  Math.min(longest, first * 2 ** (failures - 1))

/** Maximum number of keys to track. */
const maxKeys = 1000

/** Tracks a separate exponential backoff for each key. */
export class Backoff {
  readonly #clock: Pick<Clock, 'now'>
  readonly #first: number
  readonly #longest: number
  readonly #failed = new LruMap<string, { readonly failures: number, readonly at: number }>(maxKeys)

  /** `first` and `longest` are the initial and the maximum delay, in ms. */
  constructor (clock: Pick<Clock, 'now'>, first: number, longest: number) {
    this.#clock = clock
    this.#first = first
    this.#longest = longest
  }

  failed (key: string): void {
    this.#failed.set(key, { failures: (this.#failed.get(key)?.failures ?? 0) + 1, at: this.#clock.now() })
  }

  /** Returns true while the backoff delay of `key` has not elapsed. */
  isWaiting (key: string): boolean {
    const failed = this.#failed.get(key)
    return failed !== undefined
      && timeSince(this.#clock, failed.at) < backoffTime(failed.failures, this.#first, this.#longest)
  }

  succeeded (key: string): void {
    this.#failed.delete(key)
  }

  /** Resets the backoff of all keys. */
  clear (): void {
    this.#failed.clear()
  }
}
