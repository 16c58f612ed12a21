/**
 * Throttles the replication of other peers' pins. Blocks are fetched one at a time while the app is idle, until a size
 * limit is reached.
 */
import type { AbortOptions } from '../../src/base/component.ts'
import { systemClock } from '../../src/base/component.ts'
import { StorageFullError } from '../../src/model/blocks/errors.ts'

/** By default, replication stops once this many bytes are stored. */
export const defaultCopyMax = 50_000_000n
/**
 * The app counts as idle after `idleAfter` ms without a request. A block fetch waits at most `maxWait` ms for the app
 * to become idle, because some apps are never idle.
 */
const idleAfter = 250
const maxWait = 1_000
/**
 * The target fetch rate in bytes per ms. It is low enough to leave the page time to decrypt, verify and store the
 * blocks.
 */
const rate = 2_500
const maxPause = 1_000

const idle = async (): Promise<void> => {
  // requestIdleCallback is missing in workers and in some browsers.
  if ('requestIdleCallback' in globalThis) {
    await new Promise((resolve) => {
      requestIdleCallback(resolve, { timeout: maxPause })
    })
  }
}

export class IdleReplication {
  readonly #stored: () => Promise<bigint>
  readonly #max: bigint
  #requestedAt = -Infinity
  #before: bigint | undefined
  #queue: Promise<void> = Promise.resolve()

  /** `stored` returns the total bytes stored, including locally added content. */
  constructor (stored: () => Promise<bigint>, max = defaultCopyMax) {
    this.#stored = stored
    this.#max = max
  }

  /** Records that the app made a request. */
  noteRequest (): void {
    this.#requestedAt = performance.now()
  }

  /** Returns the number of bytes still available for replicas. */
  async room (): Promise<number> {
    return Number(this.#max - await this.#stored())
  }

  /**
   * Resolves when the next block may be fetched. Callers are served in order. Throws StorageFullError once the limit is
   * reached.
   */
  async pace ({ signal }: AbortOptions = {}): Promise<void> {
    const before = this.#queue
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#queue = promise
    try {
      await before
      signal?.throwIfAborted()
      const stored = await this.#stored()
      if (stored >= this.#max) throw new StorageFullError(stored, this.#max)
      const grown = Number(stored - (this.#before ?? stored))
      this.#before = stored
      // Skips the delay if the page is hidden. A hidden page does not need to render smoothly, and its timers fire only
      // once a second or once a minute.
      const isVisible = typeof document === 'undefined' || document.visibilityState !== 'hidden'
      if (isVisible) await systemClock.sleep(Math.min(Math.max(0, grown) / rate, maxPause), { signal })
      for (
        const since = performance.now();
        performance.now() - this.#requestedAt < idleAfter && performance.now() - since < maxWait;
      ) await systemClock.sleep(idleAfter, { signal })
      if (isVisible) await idle()
    } finally {
      resolve()
    }
  }
}
