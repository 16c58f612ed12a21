/**
 * Makes copies of what others pinned while the page is idle: block by block, only while the app requests nothing, and
 * up to a limit.
 */
import type { AbortOptions } from '../../src/component.ts'
import { systemClock } from '../../src/component.ts'
import { StorageFullError } from '../../src/ipfs/errors.ts'

/** Bytes that are stored here when no further copies are made. */
export const defaultCopyMax = 50_000_000n
/**
 * `calm`: ms without a request after which the app counts as idle. `longestWait`: most ms that one block waits for
 * that, since some apps send requests all the time.
 */
const calm = 250
const longestWait = 1_000
/** Average number of bytes fetched in a ms. In between, the page has time to decrypt, check and store them. */
const rate = 2_500
const longestRest = 1_000

const idle = async (): Promise<void> => {
  // Not in workers, nor in every browser.
  if ('requestIdleCallback' in globalThis) {
    await new Promise((resolve) => {
      requestIdleCallback(resolve, { timeout: longestRest })
    })
  }
}

export class Copying {
  readonly #stored: () => Promise<bigint>
  readonly #max: bigint
  #askedAt = -Infinity
  #before: bigint | undefined
  #turn: Promise<void> = Promise.resolve()

  /** `stored`: bytes that are stored here, whoever wanted them. */
  constructor (stored: () => Promise<bigint>, max = defaultCopyMax) {
    this.#stored = stored
    this.#max = max
  }

  /** The app asks for something. */
  asked (): void {
    this.#askedAt = performance.now()
  }

  /** Bytes that more copies may take. */
  async room (): Promise<number> {
    return Number(this.#max - await this.#stored())
  }

  /** Resolves when the next block may be fetched, one after another. Throws StorageFullError where enough is stored. */
  async pace ({ signal }: AbortOptions = {}): Promise<void> {
    const before = this.#turn
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#turn = promise
    try {
      await before
      signal?.throwIfAborted()
      const stored = await this.#stored()
      if (stored >= this.#max) throw new StorageFullError(stored, this.#max)
      const grown = Number(stored - (this.#before ?? stored))
      this.#before = stored
      // A hidden page need not stay smooth, and its timers take a second, or a minute.
      const isSeen = typeof document === 'undefined' || document.visibilityState !== 'hidden'
      if (isSeen) await systemClock.sleep(Math.min(Math.max(0, grown) / rate, longestRest), { signal })
      for (
        const since = performance.now();
        performance.now() - this.#askedAt < calm && performance.now() - since < longestWait;
      ) await systemClock.sleep(calm, { signal })
      if (isSeen) await idle()
    } finally {
      resolve()
    }
  }
}
