/** Schedules streamed responses so that new requests are served between their chunks. */
import { setImmediate as turn } from 'node:timers/promises'

export interface TurnsOptions {
  /**
   * Maximum time that a streamed response waits before each chunk, in ms. It keeps a flood of short requests from
   * starving the response.
   * @default 2
   */
  readonly patience?: number | undefined
  /** Streamed responses stop waiting for a request once it has run for this long, in ms. @default 25 */
  readonly short?: number | undefined
}

/** Maximum number of chunks per event loop turn, across all streamed responses. */
const chunksPerTurn = 4

/** Tracks pending requests and delays streamed responses in their favor. */
export class ResponseScheduler {
  readonly #maxWait: number
  readonly #shortRequestTime: number
  readonly #waiting = new Set<() => void>()
  #running = 0
  /**
   * The most recently scheduled event loop turn and its remaining capacity in chunks. Cleared after that turn has run.
   */
  #last: { readonly reached: Promise<void>, slots: number } | undefined
  #newest = 0

  constructor ({ patience = 2, short = 25 }: TurnsOptions = {}) {
    this.#maxWait = patience
    this.#shortRequestTime = short
  }

  /** Number of streamed responses that are currently waiting. */
  get waiting (): number {
    return this.#waiting.size
  }

  /** Registers a new request. Call the returned function once, when the response is ready. */
  begin (): () => void {
    this.#running++
    this.#newest = performance.now()
    return () => {
      if (--this.#running > 0) return
      for (const resume of this.#waiting) resume()
    }
  }

  /**
   * Waits for an event loop turn that has capacity for another chunk. This spreads streamed responses over several
   * turns, so that a new request does not wait for one chunk of every response.
   */
  async #slot (): Promise<void> {
    let last = this.#last
    if (last === undefined || last.slots === 0) {
      const before = last?.reached
      this.#last = last = {
        reached: (async () => {
          await before
          await turn()
        })(),
        slots: chunksPerTurn
      }
    }
    last.slots--
    await last.reached
    if (this.#last === last) this.#last = undefined
  }

  /** Resolves when a streamed response may produce its next chunk. */
  async next (): Promise<void> {
    await this.#slot()
    if (this.#running === 0 || performance.now() - this.#newest > this.#shortRequestTime) return
    await new Promise<void>((resolve) => {
      const resume = (): void => {
        clearTimeout(timer)
        this.#waiting.delete(resume)
        resolve()
      }
      const timer = setTimeout(resume, this.#maxWait)
      this.#waiting.add(resume)
    })
  }
}
