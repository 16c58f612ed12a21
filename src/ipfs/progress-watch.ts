import type { CID } from 'multiformats/cid'
import { abortWith } from '../async/signals.ts'
import { longestTimer } from '../component.ts'
import { PinTimeoutError } from './errors.ts'

/**
 * A block may take so many times longer while its bytes come. A slow line is not silent, but single drops must not hold
 * up a pin for ever.
 */
const patienceForBytes = 8

/** Ends a pin when the number of blocks did not grow for `timeout` ms. */
export class ProgressWatch {
  readonly signal: AbortSignal
  readonly #controller = new AbortController()
  readonly #cid: CID
  readonly #timeout: number
  readonly #part: () => void
  #timer: ReturnType<typeof setTimeout> | undefined
  #blocks = 0
  #hasMoved = false

  constructor (cid: CID, timeout: number, outer?: AbortSignal) {
    this.signal = this.#controller.signal
    this.#cid = cid
    this.#timeout = timeout
    this.#part = abortWith(this.#controller, outer)
    this.#restart(patienceForBytes)
  }

  #restart (times: number): void {
    clearTimeout(this.#timer)
    this.#hasMoved = false
    this.#timer = setTimeout(() => {
      if (this.#hasMoved && times > 0) this.#restart(times - 1)
      else this.#controller.abort(new PinTimeoutError(this.#cid, this.#timeout))
    }, Math.min(this.#timeout, longestTimer))
  }

  /** Bytes of a block came. */
  moved (): void {
    this.#hasMoved = true
  }

  /** True where there are more blocks than ever before. */
  grew (blocks: number): boolean {
    if (blocks <= this.#blocks) return false
    this.#blocks = blocks
    this.#restart(patienceForBytes)
    return true
  }

  clear (): void {
    clearTimeout(this.#timer)
    this.#part()
  }
}
