/**
 * Closes a LevelDB iterator after a short time, even if it is idle. An open iterator makes LevelDB retain deleted
 * entries, and version 1.20 may even resurrect them later (google/leveldb#320).
 */
export interface Chunked<T> {
  readonly nextv: (size: number) => Promise<T[]>
  readonly close: () => Promise<void>
}

const maxAge = 100

export class ShortLived<T> {
  readonly #iterator: Chunked<T>
  readonly #timer: ReturnType<typeof setTimeout>
  readonly #closed = Promise.withResolvers<void>()
  #isExpired = false
  #isReading = false
  #closing: Promise<void> | undefined

  constructor (iterator: Chunked<T>) {
    this.#iterator = iterator
    this.#timer = setTimeout(() => {
      this.#isExpired = true
      if (!this.#isReading) void this.close()
    }, maxAge)
  }

  get closed (): Promise<void> {
    return this.#closed.promise
  }

  /** Returns the next items, an empty array at the end, or undefined once the iterator has expired. */
  async next (size: number): Promise<readonly T[] | undefined> {
    if (this.#isExpired) return undefined
    this.#isReading = true
    try {
      return await this.#iterator.nextv(size)
    } finally {
      this.#isReading = false
      if (this.#isExpired) void this.close()
    }
  }

  /** Closes the iterator. Never rejects. */
  async close (): Promise<void> {
    clearTimeout(this.#timer)
    this.#closing ??= this.#close()
    await this.#closing
  }

  /**
   * Closes the iterator after reading one more item. The extra read makes the iterator release its last chunk, which
   * would otherwise stay in memory until the iterator is garbage collected.
   */
  async #close (): Promise<void> {
    await this.#iterator.nextv(1).catch(() => {})
    await this.#iterator.close().catch(() => {})
    this.#closed.resolve()
  }
}
