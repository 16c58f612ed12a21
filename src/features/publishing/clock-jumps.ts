/** Notices when the wall clock jumps, because the dates of versions then say nothing about their age. */
import { monotonicTime } from '../../base/component.ts'
import type { EditorContext } from '../../cluster/components.ts'

/** The change in the difference between the two clocks that counts as a jump, in ms. */
const tolerance = 60_000
/** The Unix time in ms at which the distrust ends, as decimal text. */
const key = '/retention/dates-from'

type Components = Pick<EditorContext, 'clock' | 'store' | 'log'>

export class ClockJumps {
  readonly #components: Components
  readonly #pause: number
  #offset: number
  /** The monotonic time at which dates count again. */
  #trustedFrom = -Infinity
  #isLoaded = false

  /** After a jump, dates do not count for `pause` ms. */
  constructor (components: Components, pause: number) {
    this.#components = components
    this.#pause = pause
    this.#offset = this.#currentOffset()
  }

  /** False until `check` has run, for the pause after a jump, and after a jump that `check` has not seen yet. */
  get isSteady (): boolean {
    return this.#isLoaded && !this.#hasJumped() && monotonicTime(this.#components.clock) >= this.#trustedFrom
  }

  /** Looks for a jump. The end of the pause is stored as a date, so that a restart neither ends nor extends it. */
  async check (): Promise<void> {
    const { clock, store, log } = this.#components
    const hasJumped = this.#hasJumped()
    this.#offset = this.#currentOffset()
    if (hasJumped) {
      this.#trustedFrom = monotonicTime(clock) + this.#pause
      log.info(
        'the clock has jumped, or the computer was suspended, so --keep-for ignores the dates of versions for a day'
      )
      const value = new TextEncoder().encode(String(Math.ceil(clock.now() + this.#pause)))
      // A full disk must not stop retention, which frees space. The pause then lasts until the next restart.
      await store.batch([{ type: 'put', key, value }]).catch(() => {})
    } else if (!this.#isLoaded) {
      const left = Number(new TextDecoder().decode(await store.get(key))) - clock.now()
      // A later end was stored by a clock that has since been set back.
      if (left <= this.#pause) this.#trustedFrom = monotonicTime(clock) + left
    }
    this.#isLoaded = true
  }

  #hasJumped (): boolean {
    return Math.abs(this.#currentOffset() - this.#offset) > tolerance
  }

  #currentOffset (): number {
    const { clock } = this.#components
    return clock.now() - monotonicTime(clock)
  }
}
