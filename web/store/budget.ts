/** Tracks how many bytes of content may be stored: the configured limit, capped by the browser's remaining quota. */
import { timeSince } from '../../src/base/component.ts'
import type { QuotaEstimate } from './quota.ts'

export interface BudgetOptions {
  /** Maximum bytes to use. @default half of the browser's quota */
  readonly storageMax?: bigint | undefined
  /** Returns the browser's current quota estimate, or undefined if there is none. */
  readonly room: () => Promise<QuotaEstimate | undefined>
  /** Returns the current time in ms. */
  readonly now: () => number
}

/** A tenth of the quota, up to this many bytes, is left free for the pinset and other non-content data. */
const maxReserve = 64 * 1024 * 1024
/** The quota in bytes to assume if the browser reports no quota. */
const unknownQuota = 2 * 1024 ** 3
/**
 * The quota estimate is refreshed after `refreshAfter` bytes are written. When space is low, it is refreshed at most
 * every `refreshInterval` ms.
 */
const refreshAfter = 64 * 1024 * 1024
const refreshInterval = 1000

export class StorageBudget {
  readonly #options: BudgetOptions
  #quota = unknownQuota
  /** Free bytes according to the last estimate, minus the bytes written since. */
  #free = unknownQuota
  #written = 0
  #refreshedAt = -Infinity

  constructor (options: BudgetOptions) {
    this.#options = options
  }

  /** The quota reported by the browser, in bytes. */
  get quota (): number {
    return this.#quota
  }

  /** Returns the maximum total bytes that may be stored, given that `used` bytes are stored now. */
  limit (used: number): number {
    const chosen = Number(this.#options.storageMax ?? BigInt(Math.floor(this.#quota / 2)))
    return Math.min(chosen, used + Math.max(0, this.#free))
  }

  /** Fetches a new quota estimate from the browser. */
  async refresh (): Promise<void> {
    this.#refreshedAt = this.#options.now()
    this.#written = 0
    const estimate = await this.#options.room()
    this.#quota = estimate?.quota ?? unknownQuota
    this.#free = estimate === undefined
      ? unknownQuota
      : estimate.quota - estimate.usage - Math.min(maxReserve, estimate.quota / 10)
  }

  /**
   * Prepares for a write of `adding` bytes. Refreshes the quota estimate if many bytes were written since the last
   * refresh, or if the write would not fit under the current estimate.
   */
  async prepare (used: number, adding: number): Promise<void> {
    const short = used + adding > this.limit(used) && timeSince(this.#options, this.#refreshedAt) >= refreshInterval
    if (short || this.#written >= refreshAfter) await this.refresh()
  }

  /** Records a change in the number of stored bytes. `bytes` is negative for a deletion. */
  wrote (bytes: number): void {
    this.#written += Math.abs(bytes)
    // Deleted bytes count as free only once the browser's estimate reflects them.
    this.#free -= Math.max(0, bytes)
  }

  /** Records that the browser rejected a write. No space is available until the next refresh. */
  exhausted (): void {
    this.#free = 0
    this.#refreshedAt = this.#options.now()
  }
}
