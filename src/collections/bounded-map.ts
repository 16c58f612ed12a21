/** A Map of limited size. A new entry evicts the one that was set longest ago. Reading does not count as use. */
export class LruMap<K, V> extends Map<K, V> {
  readonly #room: number

  constructor (room: number) {
    super()
    this.#room = room
  }

  override set (key: K, value: V): this {
    this.delete(key)
    super.set(key, value)
    const [oldest] = this.keys()
    if (this.size > this.#room && oldest !== undefined) this.delete(oldest)
    return this
  }
}
