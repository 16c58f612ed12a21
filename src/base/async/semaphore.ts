import { onAbort } from './signals.ts'

/** A counting semaphore. Waiting callers receive permits in FIFO order. */
export class Semaphore {
  readonly #permits: number
  readonly #waiting: Array<() => void> = []
  #held = 0

  constructor (permits: number) {
    this.#permits = permits
  }

  /** Number of callers waiting for a permit. */
  get waiting (): number {
    return this.#waiting.length
  }
  /** True if no permit is held or requested. */
  get isIdle (): boolean {
    return this.#held === 0 && this.#waiting.length === 0
  }

  /** Waits for a permit. Resolves to false if the signal aborts first. */
  async acquire (signal?: AbortSignal): Promise<boolean> {
    if (signal?.aborted === true) return false
    if (this.#held < this.#permits) {
      this.#held++
      return true
    }
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const grant = (): void => {
      unlisten()
      this.#held++
      resolve(true)
    }
    this.#waiting.push(grant)
    const unlisten = onAbort(signal, () => {
      this.#waiting.splice(this.#waiting.indexOf(grant), 1)
      resolve(false)
    })
    return await promise
  }

  release (): void {
    this.#held--
    this.#waiting.shift()?.()
  }
}
