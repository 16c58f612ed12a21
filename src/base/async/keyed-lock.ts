import { raceSignal } from './signals.ts'

/** A separate lock for each key. Callers receive a lock in the order in which they requested it. */
export class KeyedLock {
  /** The waiting callers of each key whose lock is held. */
  readonly #queues = new Map<string, Array<() => void>>()

  /** Runs `work` while it holds the lock. If the lock is free, `work` starts at once. */
  async run<T> (key: string, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(key)
    if (queue === undefined) this.#queues.set(key, [])
    else await new Promise<void>((resolve) => queue.push(resolve))
    try {
      return await work()
    } finally {
      const next = this.#queues.get(key)?.shift()
      if (next === undefined) this.#queues.delete(key)
      else next()
    }
  }

  /** Waits for the lock, and returns a function that releases it. Calling that function again has no effect. */
  async acquire (key: string, signal?: AbortSignal): Promise<() => void> {
    const [acquired, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    void this.run(key, async () => {
      acquired.resolve()
      await released.promise
    })
    try {
      await raceSignal(acquired.promise, signal)
      return released.resolve
    } catch (error) {
      released.resolve()
      throw error
    }
  }
}
