import { raceSignal } from './signals.ts'

/** A separate lock for each key. Callers receive a lock in the order in which they requested it. */
export class KeyedLock {
  /** For each key in use, resolves when all callers so far have released the lock. */
  readonly #released = new Map<string, Promise<unknown>>()

  /** Waits for the lock, and returns a function that releases it. Calling that function again has no effect. */
  async acquire (key: string, signal?: AbortSignal): Promise<() => void> {
    const earlier = this.#released.get(key) ?? Promise.resolve()
    const { promise, resolve: release } = Promise.withResolvers<void>()
    const released: Promise<void> = Promise.all([earlier, promise]).then(() => {
      if (this.#released.get(key) === released) this.#released.delete(key)
    })
    this.#released.set(key, released)
    try {
      await raceSignal(earlier, signal)
      return release
    } catch (error) {
      release()
      throw error
    }
  }
}
