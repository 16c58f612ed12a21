import { onAbort } from './signals.ts'

/** A counting semaphore: so many hold a permit at once, the others get theirs in the order in which they asked. */
export class Semaphore {
  readonly #permits: number
  readonly #waiting: Array<() => void> = []
  #held = 0

  constructor (permits: number) {
    this.#permits = permits
  }

  /** How many wait. */
  get waiting (): number {
    return this.#waiting.length
  }
  /** Nobody holds a permit, and nobody waits for one. */
  get isIdle (): boolean {
    return this.#held === 0 && this.#waiting.length === 0
  }

  /** False when the signal fired before there was a permit. */
  async acquire (signal?: AbortSignal): Promise<boolean> {
    if (signal?.aborted === true) return false
    if (this.#held < this.#permits) {
      this.#held++
      return true
    }
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const grant = (): void => {
      leave()
      this.#held++
      resolve(true)
    }
    this.#waiting.push(grant)
    const leave = onAbort(signal, () => {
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
