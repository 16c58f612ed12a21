export interface TokenBucketOptions {
  /** Tokens that come back each second. */
  readonly perSecond: number
  /** Tokens that a full bucket holds. */
  readonly atOnce: number
}

/** Limits a rate: a full bucket may be spent at once, and fills up again over time. */
export class TokenBucket {
  readonly #options: TokenBucketOptions
  /** In ms; only differences count. */
  readonly #now: () => number
  #left: number
  #at: number

  constructor (options: TokenBucketOptions, now: () => number) {
    this.#options = options
    this.#now = now
    this.#left = options.atOnce
    this.#at = now()
  }

  /** Takes so many tokens if they are there. */
  take (amount: number): boolean {
    this.#fill()
    if (this.#left < amount) return false
    this.#left -= amount
    return true
  }

  /** Takes them in any case; returns how long to wait until they are paid back, in ms. */
  spend (amount: number): number {
    this.#fill()
    this.#left -= amount
    return this.#left >= 0 ? 0 : -this.#left * 1000 / this.#options.perSecond
  }

  #fill (): void {
    const now = this.#now()
    const { perSecond, atOnce } = this.#options
    this.#left = Math.min(atOnce, this.#left + Math.max(0, now - this.#at) * perSecond / 1000)
    this.#at = now
  }
}
