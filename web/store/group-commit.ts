/**
 * Combines concurrent operations into shared transactions. Items that arrive while one transaction runs all go into the
 * next one. This is faster because starting a transaction costs more than processing its items.
 */

interface Waiting<Item, Result> {
  readonly item: Item
  readonly size: number
  readonly resolve: (result: Result) => void
  readonly reject: (error: unknown) => void
}

export class GroupCommit<Item, Result> {
  readonly #run: (items: readonly Item[]) => Promise<readonly Result[]>
  readonly #limit: number
  readonly #waiting: Array<Waiting<Item, Result>> = []
  #working: Promise<void> | undefined

  /**
   * `run` returns one result per item, in order. `limit` caps the total size of a group, though a single item may
   * exceed it.
   */
  constructor (run: (items: readonly Item[]) => Promise<readonly Result[]>, limit: number) {
    this.#run = run
    this.#limit = limit
  }

  /** Queues an item and returns its result. Items run in insertion order. `size` uses the same unit as the limit. */
  async add (item: Item, size: number): Promise<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>()
    this.#waiting.push({ item, size, resolve, reject })
    this.#working ??= this.#drain()
    return await promise
  }

  /** Resolves when no items are queued or running. */
  async idle (): Promise<void> {
    await this.#working
  }

  async #drain (): Promise<void> {
    // Yields so that items added in the same tick join the first group.
    await Promise.resolve()
    while (this.#waiting.length > 0) {
      let size = 0
      const end = this.#waiting.findIndex((waiting) => (size += waiting.size) > this.#limit)
      await this.#settle(this.#waiting.splice(0, end < 0 ? this.#waiting.length : Math.max(1, end)))
    }
    this.#working = undefined // must be synchronous with the last check of the queue
  }

  /** Runs a group. If it fails, retries each item separately so that one bad item does not fail the others. */
  async #settle (group: ReadonlyArray<Waiting<Item, Result>>): Promise<void> {
    try {
      const results = await this.#run(group.map(({ item }) => item))
      for (const [index, { resolve }] of group.entries()) resolve(results[index] as Result)
    } catch (error) {
      if (group.length === 1) group[0]?.reject(error)
      else for (const waiting of group) await this.#settle([waiting])
    }
  }
}
