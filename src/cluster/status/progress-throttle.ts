/** Throttles sync progress events to a few per second. */
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Clock } from '../../base/component.ts'

/** Minimum time between two events, in ms. */
const interval = 250

/**
 * Calls `emit` shortly after `changed()` is called. All `changed()` calls within one interval result in a single
 * `emit`.
 */
export class ProgressThrottle {
  readonly #clock: Clock
  readonly #emit: () => void
  readonly #tasks = new TaskGroup()
  #planned = false

  constructor (clock: Clock, emit: () => void) {
    this.#clock = clock
    this.#emit = emit
  }

  changed (): void {
    if (this.#planned || this.#tasks.signal.aborted) return
    this.#planned = true
    this.#clock.sleep(interval, this.#tasks).then(() => {
      this.#planned = false
      this.#emit()
    }, () => {})
  }

  stop (): void {
    this.#tasks.abort()
  }
}
