/** A bounded queue between a writer and a reader. The writer waits while the queued size is `limit` or more. */
export class Channel<T> implements AsyncIterable<T> {
  readonly #sizeOf: (item: T) => number
  readonly #limit: number
  #items: Array<T | undefined> = []
  /** Index of the oldest item. */
  #next = 0
  #held = 0
  #taken = 0
  #end: { readonly error?: unknown } | undefined
  /** `#arrived` wakes the reader when an item arrives. `#space` wakes the writer when capacity becomes free. */
  #arrived: PromiseWithResolvers<void> | undefined
  #space: PromiseWithResolvers<void> | undefined

  /** `limit` is the capacity, measured as the total `sizeOf` of the queued items. By default each item has size 1. */
  constructor (limit: number, sizeOf: (item: T) => number = () => 1) {
    this.#limit = limit
    this.#sizeOf = sizeOf
  }

  /** True once the writer has ended the queue or the reader has stopped reading. */
  get ended (): boolean {
    return this.#end !== undefined
  }

  /** Number of items that the reader has taken. */
  get taken (): number {
    return this.#taken
  }

  /** True while a writer would have to wait. */
  get full (): boolean {
    return this.#held >= this.#limit
  }

  /**
   * Adds an item. If the queue is then full, returns a promise that resolves when the queue has space again or has
   * ended.
   */
  add (item: T): Promise<void> | undefined {
    if (this.#end !== undefined) return undefined
    this.#items.push(item)
    this.#held += this.#sizeOf(item)
    this.#arrived?.resolve()
    return this.full ? this.#waitForSpace() : undefined
  }

  /** Adds an item, and resolves when the queue has space for the next one or has ended. */
  async push (item: T): Promise<void> {
    await this.add(item)
  }

  async #waitForSpace (): Promise<void> {
    while (this.full && this.#end === undefined) {
      this.#space ??= Promise.withResolvers()
      await this.#space.promise
    }
  }

  /** Ends the queue. The reader receives the remaining items, and then the error if one is given. */
  end (...error: [] | [error: unknown]): void {
    this.#end ??= error.length === 0 ? {} : { error: error[0] }
    this.#arrived?.resolve()
    this.#space?.resolve()
  }

  /**
   * Removes and returns the next item without waiting. Returns undefined if the queue is empty. This lets a reader
   * collect items into batches.
   */
  takeReady (): T | undefined {
    if (this.#next === this.#items.length) return undefined
    const item = this.#items[this.#next] as T
    // Release the item now, because the queue of a slow reader may never become empty.
    this.#items[this.#next++] = undefined
    if (2 * this.#next >= this.#items.length) {
      this.#items = this.#items.slice(this.#next)
      this.#next = 0
    }
    this.#held -= this.#sizeOf(item)
    this.#taken++
    this.#space?.resolve()
    this.#space = undefined
    return item
  }

  async *[Symbol.asyncIterator] (): AsyncGenerator<T> {
    try {
      for (;;) {
        const item = this.takeReady()
        if (item !== undefined) yield item
        else if (this.#end !== undefined) {
          if ('error' in this.#end) throw this.#end.error
          return
        } else {
          this.#arrived = Promise.withResolvers()
          await this.#arrived.promise
          this.#arrived = undefined
        }
      }
    } finally {
      this.end()
      this.#items = []
      this.#next = 0
    }
  }
}
