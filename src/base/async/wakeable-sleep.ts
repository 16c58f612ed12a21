/** A sleep that can be ended early. */
import type { Clock } from '../component.ts'
import { onAbort, pauseFor } from './signals.ts'

export class Wakeable {
  readonly #clock: Clock
  #end: () => void = () => {}

  constructor (clock: Clock) {
    this.#clock = clock
  }

  /** Ends the current sleep. */
  wake (): void {
    this.#end()
  }

  /** Sleeps until `ms` have passed, `wake` is called or the signal aborts. Supports one sleep at a time. */
  async sleep (ms: number, signal: AbortSignal): Promise<void> {
    const ended = new AbortController()
    const end = (): void => {
      ended.abort(new Error('the sleep was interrupted'))
    }
    this.#end = end
    const unlisten = onAbort(signal, end)
    await pauseFor(this.#clock, ms, ended.signal)
    unlisten()
  }
}
