/** Backoff: what failed is left alone for a while, twice as long after each failure in a row. */
import { LruMap } from '../collections/bounded-map.ts'
import type { Clock } from '../component.ts'
import { timeSince } from '../component.ts'

/** The wait after so many failures in a row, in the unit of `first`. */
export const backoffTime = (failures: number, first: number, longest: number): number =>
  Math.min(longest, first * 2 ** (failures - 1))

/** Keys that are remembered. */
const maxKeys = 1000

/** The same for many, each with its own failures. */
export class Backoff {
  readonly #clock: Pick<Clock, 'now'>
  readonly #first: number
  readonly #longest: number
  readonly #failed = new LruMap<string, { readonly failures: number, readonly at: number }>(maxKeys)

  /** The first wait and the longest one, in ms. */
  constructor (clock: Pick<Clock, 'now'>, first: number, longest: number) {
    this.#clock = clock
    this.#first = first
    this.#longest = longest
  }

  failed (key: string): void {
    this.#failed.set(key, { failures: (this.#failed.get(key)?.failures ?? 0) + 1, at: this.#clock.now() })
  }

  /** Its wait is not over. */
  isWaiting (key: string): boolean {
    const failed = this.#failed.get(key)
    return failed !== undefined
      && timeSince(this.#clock, failed.at) < backoffTime(failed.failures, this.#first, this.#longest)
  }

  succeeded (key: string): void {
    this.#failed.delete(key)
  }

  /** All may be tried at once. */
  clear (): void {
    this.#failed.clear()
  }
}
