/** A Map of limited size. A new entry evicts the one that was set longest ago. Reading does not count as use. */
export class LruMap<K, V> extends Map<K, V> {
  readonly #capacity: number

  constructor (capacity: number) {
    super()
    this.#capacity = capacity
  }

  override set (key: K, value: V): this {
    this.delete(key)
    super.set(key, value)
    const [oldest] = this.keys()
    if (this.size > this.#capacity && oldest !== undefined) this.delete(oldest)
    return this
  }
}
