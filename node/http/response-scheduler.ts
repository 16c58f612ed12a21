/** Schedules streamed responses so that new requests are served between their chunks. */
import { setImmediate as turn } from 'node:timers/promises'

export interface TurnsOptions {
  /**
   * Maximum time that a streamed response waits for other requests before each chunk, in ms. The limit keeps a flood of
   * short requests from starving the streamed response.
   * @default 2
   */
  readonly patience?: number | undefined
  /** How long a running request has priority over streamed responses, in ms. @default 25 */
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
   * The latest event loop turn in which chunks are scheduled, and the number of further chunks that it can take. It is
   * cleared once that turn has run.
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
