/**
 * Reads values one at a time or in batches. A few reads per event loop iteration are done synchronously, because waking
 * a worker thread takes longer than reading cached data. Larger numbers of reads go to a worker thread as one batch.
 */
interface Waiting<K, V> {
  readonly key: K
  readonly resolve: (value: V) => void
  readonly reject: (error: unknown) => void
}

const maxSyncReads = 64
/** Threshold in ms above which a synchronous read may have waited for the disk. */
const slowReadTime = 1
/**
 * If slow synchronous reads add up to this many ms within `asyncPeriod`, all reads go to worker threads for that
 * period. A single slow read does not trigger this, because on a busy machine even a read of cached data can be slow.
 */
const slowReadBudget = 20
const asyncPeriod = 1000

export class GroupedGets<K, V> {
  readonly #getNow: (key: K) => V
  readonly #getMany: (keys: K[]) => Promise<readonly V[]>
  /** Reads deferred to the end of this event loop iteration. Undefined until the iteration's first read. */
  #waiting: Array<Waiting<K, V>> | undefined
  /**
   * Whether the last iteration had several reads. The first read then waits for the others, so that their requests stay
   * together: a pin that ran ahead would get a commit and an IPFS call of its own.
   */
  #wasBusy = false
  #isSlow = false
  #slowReads = { since: -Infinity, time: 0 }

  /**
   * @param getNow reads one value synchronously
   * @param getMany reads one value per key, in order, on a worker thread
   */
  constructor (getNow: (key: K) => V, getMany: (keys: K[]) => Promise<readonly V[]>) {
    this.#getNow = getNow
    this.#getMany = getMany
  }

  async get (key: K): Promise<V> {
    const isFirst = this.#waiting === undefined
    if (isFirst) {
      setImmediate(() => {
        this.#flush()
      })
    }
    this.#waiting ??= []
    if (isFirst && !this.#isSlow && !this.#wasBusy) return this.#timed(key)
    const { promise, resolve, reject } = Promise.withResolvers<V>()
    this.#waiting.push({ key, resolve, reject })
    return await promise
  }

  #flush (): void {
    const group = this.#waiting ?? []
    this.#waiting = undefined
    this.#wasBusy = group.length > 1
    for (const [at, { key, resolve, reject }] of group.entries()) {
      if (this.#isSlow || group.length > maxSyncReads) {
        void this.#readMany(group.slice(at))
        return
      }
      try {
        resolve(this.#timed(key))
      } catch (error) {
        reject(error)
      }
    }
  }

  #timed (key: K): V {
    const begin = performance.now()
    try {
      return this.#getNow(key)
    } finally {
      const time = performance.now() - begin
      if (time >= slowReadTime) this.#countSlowRead(begin, time)
    }
  }

  #countSlowRead (begin: number, time: number): void {
    if (begin - this.#slowReads.since >= asyncPeriod) this.#slowReads = { since: begin, time: 0 }
    if ((this.#slowReads.time += time) < slowReadBudget) return
    this.#isSlow = true
    setTimeout(() => this.#isSlow = false, asyncPeriod).unref()
  }

  async #readMany (group: ReadonlyArray<Waiting<K, V>>): Promise<void> {
    try {
      const values = await this.#getMany(group.map(({ key }) => key))
      for (const [at, { resolve }] of group.entries()) resolve(values[at] as V)
    } catch (error) {
      for (const { reject } of group) reject(error)
    }
  }
}
