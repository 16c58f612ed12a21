/** Builds the delta of one commit from pins and unpins. Performs no I/O. */
import type { Delta, Element, Tombstone } from './block.ts'

/** Maximum protobuf overhead of one key and value, in bytes. */
const overhead = 16

/**
 * Collects the changes for one delta. If a key is changed twice, the later change replaces the value that the earlier
 * one added.
 */
export class DeltaDraft {
  readonly #elements = new Map<string, Element>()
  readonly #tombstones = new Map<string, Tombstone>()
  #size = 0

  /** An upper bound for the size of the encoded delta, in bytes. */
  get size (): number {
    return this.#size
  }
  get isEmpty (): boolean {
    return this.#elements.size === 0 && this.#tombstones.size === 0
  }

  put (key: string, value: Uint8Array): void {
    this.#forget(key)
    this.#elements.set(key, { key, value })
    this.#size += key.length + value.length + overhead
  }

  /**
   * Removes a key by adding one tombstone per block ID in `ids`. `ids` must list every known block that added a value
   * for this key, unless that value was already removed.
   */
  delete (key: string, ids: readonly string[]): void {
    this.#forget(key)
    for (const id of ids) {
      const name = key + id
      if (this.#tombstones.has(name)) continue
      this.#tombstones.set(name, { key, id })
      this.#size += name.length + overhead
    }
  }

  delta (priority: number): Delta {
    return { elements: [...this.#elements.values()], tombstones: [...this.#tombstones.values()], priority }
  }

  #forget (key: string): void {
    const element = this.#elements.get(key)
    if (element === undefined) return
    this.#elements.delete(key)
    this.#size -= key.length + element.value.length + overhead
  }
}
