/**
 * The bandwidth budget for one direction, upload or download. Transfers take turns, so each gets an equal share and no
 * transfer stalls.
 */
import { Semaphore } from '../../base/async/semaphore.ts'
import { TokenBucket } from '../../base/async/token-bucket.ts'
import type { Clock } from '../../base/component.ts'
import { monotonicTime } from '../../base/component.ts'

/**
 * Durations in seconds:
 * - `turnTime`: the maximum length of one transfer's turn.
 * - `roundTime`: the time within which every transfer gets a turn.
 * - `burstTime`: the maximum idle time whose unused budget is saved for a burst.
 */
const turnTime = 0.05
const roundTime = 1
const burstTime = 0.25
/** The minimum number of bytes that a turn allows. Smaller writes would add too much framing overhead. */
const minTurn = 256

export class Throttle {
  readonly clock: Clock
  readonly #turns = new Semaphore(1)
  #rate = 0
  #bucket: TokenBucket | undefined

  constructor (clock: Clock, rate: number) {
    this.clock = clock
    this.rate = rate
  }

  /** The limit in bytes per second, or 0 for none. A change applies from the next turn on. */
  get rate (): number {
    return this.#rate
  }

  set rate (rate: number) {
    if (rate === this.#rate) return
    this.#rate = rate
    this.#bucket = rate === 0
      ? undefined
      : new TokenBucket({ perSecond: rate, burst: rate * burstTime }, () => monotonicTime(this.clock))
  }

  /** Waits for a turn, and returns how many of the `wanted` bytes may be transferred in it. */
  async take (wanted: number, signal?: AbortSignal): Promise<number> {
    if (!await this.#turns.acquire(signal)) throw signal?.reason
    try {
      if (this.#bucket === undefined) return wanted
      const time = Math.min(turnTime, roundTime / (this.#turns.waiting + 1))
      const bytes = Math.min(wanted, Math.max(minTurn, Math.floor(this.#rate * time)))
      const wait = this.#bucket.spend(bytes)
      if (wait > 0) await this.clock.sleep(Math.ceil(wait), { signal })
      return bytes
    } finally {
      this.#turns.release()
    }
  }

  /** Yields the bytes of `chunk` at the allowed rate. */
  async *paced (chunk: Uint8Array, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    for (let rest = chunk; rest.length > 0;) {
      const size = this.#rate === 0 ? rest.length : await this.take(rest.length, signal)
      yield rest.subarray(0, size)
      rest = rest.subarray(size)
    }
  }
}
