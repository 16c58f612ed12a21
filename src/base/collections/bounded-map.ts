/** An LRU cache: tiny-lru, with stricter types. */
import { LRU } from 'tiny-lru'

/**
 * A map of limited size. When it is full, a new entry evicts the least recently used entry. `get` and `set` count as a
 * use, but `has` does not. `keys` and `values` return copies, with the least recently used entry first.
 */
export interface LruMap<K extends string, V> extends Pick<Map<K, V>, 'size' | 'get' | 'has' | 'clear'> {
  set: (key: K, value: V) => void
  delete: (key: K) => void
  keys: () => K[]
  values: () => V[]
}

/** `capacity` must be a positive integer. */
export const LruMap = LRU as new <K extends string, V>(capacity: number) => LruMap<K, V>
