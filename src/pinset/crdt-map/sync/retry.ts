/**
 * Schedules retries for missing blocks with exponential backoff. A newly connected peer triggers an immediate retry.
 */
import { withAnySignal } from '../../../base/async/signals.ts'
import type { Clock } from '../../../base/component.ts'

const maxFactor = 32

export class SyncRetry {
  readonly #clock: Clock
  readonly #backoff: number
  #factor = 1
  #planned: AbortController | undefined

  /** @param pause the initial backoff in ms, which doubles up to 32 times this value */
  constructor (clock: Clock, pause: number) {
    this.#clock = clock
    this.#backoff = pause
  }

  /**
   * Schedules a retry, and resolves with true when it is due. Resolves with false if a retry is already scheduled, or
   * if the signal fires.
   */
  async plan (signal: AbortSignal): Promise<boolean> {
    if (this.#planned !== undefined) return false
    const planned = new AbortController()
    this.#planned = planned
    const pause = this.#backoff * this.#factor
    this.#factor = Math.min(maxFactor, this.#factor * 2)
    await withAnySignal([planned.signal, signal], async (either) => {
      await this.#clock.sleep(pause, { signal: either })
    }).catch(() => {})
    this.#planned = undefined
    return !signal.aborted
  }

  /** Runs the planned retry now, if there is one, and resets the backoff. */
  retryNow (): void {
    this.#factor = 1
    this.#planned?.abort(new Error('retrying now'))
  }

  /** Resets the backoff. */
  reset (): void {
    this.#factor = 1
  }
}
