/** Avoids store lookups for keys that are certainly absent, which is nearly all of them during an initial sync. */
import type { Store } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import { blockOrder, sortKeyId } from './block-order.ts'
import type { Layout } from './layout.ts'

/** Bits per key. The filter is sized for twice as many keys as expected, which gives one false positive in 5,000. */
const bitsPerName = 16
const hashes = 4
/** Maximum filter size in bits (4 MiB). With more keys than that size allows for, the false positive rate rises. */
const maxBits = 2 ** 25

/** A Bloom filter of the records and blocks in the store. */
export class BloomFilter {
  readonly #layout: Layout
  readonly #bits: Uint32Array
  readonly #mask: number
  #first = 0
  #step = 0

  private constructor (layout: Layout, names: number) {
    const bits = Math.min(maxBits, 2 ** Math.ceil(Math.log2(Math.max(1024, names * bitsPerName))))
    this.#layout = layout
    this.#bits = new Uint32Array(bits / 32)
    this.#mask = bits - 1
  }

  /**
   * Builds a filter from the keys in the store. `has` is the number of stored keys, and `more` is the number of new
   * keys expected. Nothing may be written to the store until the promise resolves.
   */
  static async of (store: Store, layout: Layout, has: number, more: number): Promise<BloomFilter> {
    const filter = new BloomFilter(layout, 2 * (has + more))
    for await (const keys of store.keys(prefixRange(layout.records))) for (const key of keys) filter.add(key)
    for await (const sortKeys of blockOrder(store, layout)) {
      for (const sortKey of sortKeys) filter.add(layout.block(sortKeyId(sortKey)))
    }
    return filter
  }

  add (key: string): void {
    if (!this.#covers(key)) return
    this.#hash(key)
    for (let index = 0; index < hashes; index++) {
      const bit = (this.#first + Math.imul(index, this.#step)) & this.#mask
      this.#bits[bit >>> 5] = (this.#bits[bit >>> 5] ?? 0) | (1 << (bit & 31))
    }
  }

  /** Returns false if the key is certainly not in the store. */
  mayHave (key: string): boolean {
    if (!this.#covers(key)) return true
    this.#hash(key)
    for (let index = 0; index < hashes; index++) {
      const bit = (this.#first + Math.imul(index, this.#step)) & this.#mask
      if (((this.#bits[bit >>> 5] ?? 0) & (1 << (bit & 31))) === 0) return false
    }
    return true
  }

  /** Wraps the store so that lookups are skipped for keys that the filter rules out. */
  reading (store: Store): Pick<Store, 'getMany' | 'hasMany' | 'entries'> {
    return {
      getMany: async (keys, options) =>
        await this.#readFiltered(keys, undefined, async (candidates) => await store.getMany(candidates, options)),
      hasMany: async (keys, options) =>
        await this.#readFiltered(keys, false, async (candidates) => await store.hasMany(candidates, options)),
      entries: (range) => store.entries(range)
    }
  }

  async #readFiltered<T> (
    keys: readonly string[],
    absent: T,
    read: (keys: readonly string[]) => Promise<readonly T[]>
  ): Promise<readonly T[]> {
    const may = keys.map((key) => this.mayHave(key))
    const candidates = keys.filter((_, index) => may[index])
    const found = candidates.length === 0 ? [] : await read(candidates)
    let next = 0
    return may.map((here) => here ? found[next++] as T : absent)
  }

  #covers (key: string): boolean {
    return key.startsWith(this.#layout.records) || key.startsWith(this.#layout.blocks)
  }

  /** Computes the two hashes from which the key's bit positions are derived. */
  #hash (key: string): void {
    let [one, other] = [0x811c9dc5, 0x9e3779b9]
    for (let index = 0; index < key.length; index++) {
      const code = key.charCodeAt(index)
      one = Math.imul(one ^ code, 0x01000193)
      other = Math.imul(other + code, 0x85ebca6b) ^ (other >>> 13)
    }
    this.#first = one
    this.#step = other | 1
  }
}
