/** A queue between a writer and a reader: the writer waits while it holds `limit` or more. */
export class Channel<T> implements AsyncIterable<T> {
  readonly #sizeOf: (item: T) => number
  readonly #limit: number
  #items: T[] = []
  /** Index of the oldest item. */
  #next = 0
  #held = 0
  #taken = 0
  #end: { readonly error?: unknown } | undefined
  /** Whoever waits for an item, and for room. */
  #arrived: PromiseWithResolvers<void> | undefined
  #room: PromiseWithResolvers<void> | undefined

  /** `sizeOf` and `limit` share a unit. @default one for each item */
  constructor (limit: number, sizeOf: (item: T) => number = () => 1) {
    this.#limit = limit
    this.#sizeOf = sizeOf
  }

  /** True once nothing more will be read. */
  get ended (): boolean {
    return this.#end !== undefined
  }

  /** Items that the reader has taken. */
  get taken (): number {
    return this.#taken
  }

  /** True while a writer would have to wait. */
  get full (): boolean {
    return this.#held >= this.#limit
  }

  /**
   * Undefined where there is room for the next item, or where nobody reads any more; else it resolves when that is so.
   */
  add (item: T): Promise<void> | undefined {
    if (this.#end !== undefined) return undefined
    this.#items.push(item)
    this.#held += this.#sizeOf(item)
    this.#arrived?.resolve()
    return this.full ? this.#hasRoom() : undefined
  }

  /** Resolves when there is room for the next one, or nobody reads any more. */
  async push (item: T): Promise<void> {
    await this.add(item)
  }

  async #hasRoom (): Promise<void> {
    while (this.full && this.#end === undefined) {
      this.#room ??= Promise.withResolvers()
      await this.#room.promise
    }
  }

  /** The reader gets what is left, then the end, or the error. */
  end (...error: [] | [error: unknown]): void {
    this.#end ??= error.length === 0 ? {} : { error: error[0] }
    this.#arrived?.resolve()
    this.#room?.resolve()
  }

  /** The next item, where one is here already. For readers that take many at a time. */
  takeReady (): T | undefined {
    if (this.#next === this.#items.length) return undefined
    const item = this.#items[this.#next++] as T
    if (this.#next === this.#items.length) {
      this.#items = []
      this.#next = 0
    }
    this.#held -= this.#sizeOf(item)
    this.#taken++
    this.#room?.resolve()
    this.#room = undefined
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
