/**
 * Caches values that follow from a CID alone, such as a decoded folder. Such a value never becomes stale. The cache
 * knows nothing about permissions, so a caller must authorize each use of a CID.
 */
import type { CID } from 'multiformats/cid'

/** The default size of the cache, in bytes. */
export const cacheSize = 16 << 20
/** The estimated bytes for the key of an entry and for the objects around its value. */
const overhead = 320

/** A kind of cached value. Kinds with different types must have different names. */
export interface ValueKind<T> {
  readonly name: string
  /** Returns the estimated memory of a value, in bytes. */
  readonly sizeOf: (value: T) => number
}

export interface CacheView {
  readonly get: <T>(kind: ValueKind<T>, cid: CID) => T | undefined
  readonly set: <T>(kind: ValueKind<T>, cid: CID, value: T) => void
}

export const noCache: CacheView = { get: () => undefined, set: () => {} }

export class ContentCache {
  readonly #capacity: number
  /** The entries, starting with the least recently used. */
  readonly #entries = new Map<string, { readonly value: unknown, readonly size: number }>()
  #used = 0
  #generation = 0

  constructor (capacity = cacheSize) {
    this.#capacity = capacity
  }

  /** Returns the cache for one request. After `clear`, a request that is still running can no longer add values. */
  view (): CacheView {
    const generation = this.#generation
    return {
      get: <T>({ name }: ValueKind<T>, cid: CID) => this.#get(`${name} ${cid}`) as T | undefined,
      set: ({ name, sizeOf }, cid, value) => {
        if (generation === this.#generation) this.#set(`${name} ${cid}`, value, sizeOf(value) + overhead)
      }
    }
  }

  clear (): void {
    this.#entries.clear()
    this.#used = 0
    this.#generation++
  }

  #get (key: string): unknown {
    const entry = this.#entries.get(key)
    if (entry === undefined) return undefined
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    return entry.value
  }

  #set (key: string, value: unknown, size: number): void {
    if (size > this.#capacity / 2 || this.#entries.has(key)) return
    this.#entries.set(key, { value, size })
    this.#used += size
    if (this.#used <= this.#capacity) return
    // Evict many entries at once. V8 takes linear time to find the first entry of a map after deletions.
    for (const [oldest, entry] of this.#entries) {
      if (this.#used <= this.#capacity * 15 / 16) break
      this.#entries.delete(oldest)
      this.#used -= entry.size
    }
  }
}
