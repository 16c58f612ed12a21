/**
 * Defines the view, which decodes the values of a replicated log. The CRDT and Raft treat values as opaque bytes, and
 * interpret them only through a view.
 */

/** The data that listings need for an item. Stored next to the value, so that listings need not decode the value. */
export interface Part {
  /** A category number from 0 to 31. Listings can filter items by this number. */
  readonly tag: number
  readonly bytes: Uint8Array
}

/**
 * Decodes the values of a replicated log. The functions must be pure and synchronous. They must not read the store,
 * because that would add one lookup per record to a bulk merge.
 */
export interface View<T extends object> {
  /**
   * The version of the listing data and index entries. Increment it when their format changes, so that the next start
   * rebuilds them from the stored values.
   */
  readonly version: number
  /** Decodes a value. If this returns undefined, the value is stored but not listed. */
  readonly read: (key: string, value: Uint8Array) => T | undefined
  readonly part: (item: T) => Part
  /**
   * Returns an item's index entries. Only the differences from the previous item's entries are written. An entry must
   * not start with `h` or `u`, which `layout.ts` reserves.
   */
  readonly entries: (key: string, item: T) => readonly string[]
}

/** A view that caches the results of `read` and `part`. */
export class CachingView<T extends object> implements View<T> {
  readonly version: number
  readonly entries: View<T>['entries']
  readonly #view: View<T>
  readonly #items = new WeakMap<Uint8Array, T>()
  readonly #parts = new WeakMap<T, Part>()

  constructor (view: View<T>) {
    this.#view = view
    this.version = view.version
    this.entries = view.entries
  }

  /** Caches the decoded item for a value that the caller has just encoded, so that the value never needs decoding. */
  remember (value: Uint8Array, item: T): void {
    this.#items.set(value, item)
  }

  read = (key: string, value: Uint8Array): T | undefined => {
    const known = this.#items.get(value)
    if (known !== undefined) return known
    const item = this.#view.read(key, value)
    if (item !== undefined) this.#items.set(value, item)
    return item
  }

  part = (item: T): Part => {
    const known = this.#parts.get(item)
    if (known !== undefined) return known
    const part = this.#view.part(item)
    this.#parts.set(item, part)
    return part
  }
}
