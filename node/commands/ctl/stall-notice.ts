/** Tells the user once that a download is waiting, because the server may search for a lost block for minutes. */

/** How long a request may go without data before the notice is printed, in ms. */
const delay = 10_000

export class StallNotice {
  readonly #err: (text: string) => void
  #isPrinted = false

  constructor (err: (text: string) => void) {
    this.#err = err
  }

  /** Waits for `work`, and prints the notice if it takes long. */
  async during<T> (work: Promise<T>): Promise<T> {
    const timer = this.#startTimer()
    return await work.finally(() => clearTimeout(timer))
  }

  /** Yields the items, and prints the notice if one is late. The time that the consumer takes does not count. */
  async *between<T> (items: AsyncIterable<T>): AsyncGenerator<T> {
    let timer = this.#startTimer()
    try {
      for await (const item of items) {
        clearTimeout(timer)
        yield item
        timer = this.#startTimer()
      }
    } finally {
      clearTimeout(timer)
    }
  }

  #startTimer (): NodeJS.Timeout {
    return setTimeout(() => {
      if (this.#isPrinted) return
      this.#isPrinted = true
      this.#err(
        `waiting: no data has arrived for ${
          delay / 1000
        } s. A block may be corrupt, or only on a machine that is offline. To check, run: pinswarm status\n`
      )
    }, delay)
  }
}
