/** Waits for facts that somebody else brings about. */
import { onAbort } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'

export class Conditions {
  readonly #waiting = new Set<() => void>()

  /** Resolves once `holds` is true. Rejects with what it throws. */
  async until (holds: () => boolean, { signal }: AbortOptions = {}): Promise<void> {
    signal?.throwIfAborted()
    if (holds()) return
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const look = (): void => {
      try {
        if (holds()) resolve()
      } catch (error) {
        reject(error)
      }
    }
    this.#waiting.add(look)
    const leave = onAbort(signal, reject)
    try {
      await promise
    } finally {
      this.#waiting.delete(look)
      leave()
    }
  }

  /** Something may have changed. */
  check (): void {
    for (const look of this.#waiting) look()
  }
}
