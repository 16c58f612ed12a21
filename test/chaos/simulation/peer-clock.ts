/** The clock of one peer. It has an adjustable skew, and its timers stall while the peer is paused. */
import type { AbortOptions, Clock } from '../../../src/base/component.ts'
import type { ProcessState } from './process-state.ts'

export class PeerClock implements Clock {
  /** How far this peer's clock is ahead, in ms. */
  skew = 0
  readonly #base: Clock
  readonly #life: () => ProcessState

  constructor (base: Clock, life: () => ProcessState) {
    this.#base = base
    this.#life = life
  }

  now = (): number => this.#base.now() + this.skew

  monotonic = (): number => this.#base.now()

  sleep = async (ms: number, options?: AbortOptions): Promise<void> => {
    const life = this.#life()
    await this.#base.sleep(ms, options)
    await life.pass().catch(() => {}) // ignore the error from a dead peer, because that peer is already being stopped
    options?.signal?.throwIfAborted()
  }
}
