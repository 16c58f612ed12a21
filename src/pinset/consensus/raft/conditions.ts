/** Lets callers wait for conditions that other tasks make true. */
import { onAbort } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'

export class Conditions {
  readonly #waiting = new Set<() => void>()

  /** Resolves once `holds` returns true. Rejects if it throws. */
  async until (holds: () => boolean, { signal }: AbortOptions = {}): Promise<void> {
    signal?.throwIfAborted()
    if (holds()) return
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const evaluate = (): void => {
      try {
        if (holds()) resolve()
      } catch (error) {
        reject(error)
      }
    }
    this.#waiting.add(evaluate)
    const removeListener = onAbort(signal, reject)
    try {
      await promise
    } finally {
      this.#waiting.delete(evaluate)
      removeListener()
    }
  }

  /** Re-evaluates all pending conditions. */
  check (): void {
    for (const evaluate of this.#waiting) evaluate()
  }
}
