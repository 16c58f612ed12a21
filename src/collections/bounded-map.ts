/**
 * A Map of limited size. When it is full, a new entry evicts the least recently set entry. `get` does not affect the
 * eviction order.
 */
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
