import type { CID } from 'multiformats/cid'
import { abortWith } from '../../base/async/signals.ts'
import { longestTimer } from '../../base/component.ts'
import { PinTimeoutError } from '../../model/blocks/errors.ts'

/**
 * Maximum number of times the timeout is extended while a block's bytes keep arriving. Extensions tolerate slow
 * connections, and the limit prevents a very slow sender from blocking a pin forever.
 */
const maxExtensions = 8

/** Aborts a pin if no new block arrives for `timeout` ms. */
export class ProgressWatch {
  readonly signal: AbortSignal
  readonly #controller = new AbortController()
  readonly #cid: CID
  readonly #timeout: number
  readonly #detach: () => void
  #timer: ReturnType<typeof setTimeout> | undefined
  #blocks = 0
  #hasMoved = false
  #extensions = 0

  constructor (cid: CID, timeout: number, outer?: AbortSignal) {
    this.signal = this.#controller.signal
    this.#cid = cid
    this.#timeout = timeout
    this.#detach = abortWith(this.#controller, outer)
    this.#restart(maxExtensions)
  }

  #restart (times: number): void {
    clearTimeout(this.#timer)
    this.#hasMoved = false
    this.#extensions = times
    this.#timer = setTimeout(() => {
      if (this.#hasMoved && this.#extensions > 0) this.#restart(this.#extensions - 1)
      else this.#controller.abort(new PinTimeoutError(this.#cid, this.#timeout))
    }, Math.min(this.#timeout, longestTimer))
  }

  /**
   * Records that bytes of a block arrived, which extends the timeout. `isQueued` means that the block is still waiting
   * in a queue, but that the queue is advancing. Extensions for such waiting do not count against `maxExtensions`.
   */
  moved (isQueued?: boolean): void {
    this.#hasMoved = true
    if (isQueued) this.#extensions = maxExtensions
  }

  /** Records the block count. If it has increased, restarts the timeout and returns true. */
  grew (blocks: number): boolean {
    if (blocks <= this.#blocks) return false
    this.#blocks = blocks
    this.#restart(maxExtensions)
    return true
  }

  /** Suspends the timeout until the next block. */
  pause (): void {
    clearTimeout(this.#timer)
  }

  clear (): void {
    this.pause()
    this.#detach()
  }
}
