/**
 * Enforces the download limit by delaying block requests. Reading the responses slowly instead would trigger the send
 * timeouts of other programs, and make Bitswap repeat its requests for blocks that are already in transit.
 */
import { onAbort, startTimer } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { FetchOptions } from '../../model/blocks/block-exchange.ts'
import type { Throttle } from './throttle.ts'

/**
 * How many seconds' worth of the download budget may be requested in advance. Requesting early keeps the download busy
 * during the round trip of each request.
 */
const leadTime = 0.5
/**
 * The time in ms after which an unanswered request stops delaying other requests. Without this timeout, a request for a
 * block that no source has would hold up the queue.
 */
const patience = 1000
/** Interval in ms at which the `onBytes` callback of each queued request is called, to show that it is not stalled. */
const reportInterval = 1000
/**
 * Parameters for estimating the size of the next block in bytes. The estimate rises to the size of a larger block
 * immediately, and decays with each smaller block.
 */
const expectation = { initial: 262_144, min: 4096, decay: 0.8 }

interface Waiter extends Pick<FetchOptions, 'onBytes'> {
  readonly admit: () => void
}

/** A queue of block requests. The throttle treats the whole queue as one transfer. */
export class FetchGate {
  readonly #throttle: Throttle
  readonly #tasks = new TaskGroup()
  readonly #waiting = new Set<Waiter>()
  readonly #running = new Set<Waiter>()
  /** Received bytes that have not been taken from the budget yet. */
  #debt = 0
  #blockSize = expectation.initial
  #stopReports: (() => void) | undefined

  constructor (throttle: Throttle) {
    this.#throttle = throttle
  }

  /** Calls `fetch` once the download budget allows it, and deducts the size of the returned block from the budget. */
  async run<T extends Uint8Array | undefined> (
    { signal, onBytes }: Pick<FetchOptions, 'signal' | 'onBytes'>,
    fetch: () => Promise<T>
  ): Promise<T> {
    if (this.#throttle.rate === 0) return await fetch()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const waiter: Waiter = { admit: resolve, onBytes }
    const unlisten = onAbort(signal, reject)
    const leave = (): void => {
      this.#waiting.delete(waiter)
      this.#running.delete(waiter)
      this.#admit()
    }
    let stopTimer: (() => void) | undefined
    this.#waiting.add(waiter)
    this.#admit()
    try {
      await promise.finally(unlisten)
      stopTimer = startTimer(this.#throttle.clock, patience, leave)
      return this.count(await fetch())
    } finally {
      stopTimer?.()
      leave()
    }
  }

  /** Counts a received block against the budget, and returns it. */
  count<T extends Uint8Array | undefined> (block: T): T {
    if (block === undefined || this.#throttle.rate === 0) return block
    this.#blockSize = Math.max(block.length, this.#blockSize * expectation.decay, expectation.min)
    const isPaying = this.#debt > 0
    this.#debt += block.length
    // Ignore errors, because `#pay` rejects only when the gate stops.
    if (!isPaying) void this.#tasks.track(this.#pay().catch(() => {}))
    return block
  }

  /** Stops the gate's background work. All requests must have been aborted first. */
  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  async #pay (): Promise<void> {
    while (this.#debt > 0) {
      const paid = await this.#throttle.take(this.#debt, this.#tasks.signal)
      this.#debt -= paid
      this.#admit()
    }
  }

  #admit (): void {
    const { rate, clock } = this.#throttle
    for (const waiter of this.#waiting) {
      if (rate > 0 && this.#debt + this.#running.size * this.#blockSize > rate * leadTime) break
      this.#waiting.delete(waiter)
      this.#running.add(waiter)
      waiter.admit()
    }
    if (this.#waiting.size === 0 || this.#tasks.signal.aborted) {
      this.#stopReports?.()
      this.#stopReports = undefined
      return
    }
    this.#stopReports ??= startTimer(clock, reportInterval, () => {
      this.#stopReports = undefined
      for (const { onBytes } of this.#waiting) onBytes?.(true)
      this.#admit()
    })
  }
}
