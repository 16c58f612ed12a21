export interface Ranked {
  readonly key: string
  readonly rank: number
}

/**
 * A binary max-heap of keys, ordered by their numeric `rank`. Entries cannot be removed from the middle, so callers
 * must skip outdated entries when those reach the top.
 */
export class PriorityQueue {
  readonly #heap: Ranked[] = []

  get size (): number {
    return this.#heap.length
  }

  /** Replaces the contents with these entries. */
  keep (entries: Iterable<Ranked>): void {
    this.#heap.length = 0
    for (const entry of entries) this.push(entry)
  }

  push (entry: Ranked): void {
    const heap = this.#heap
    let at = heap.push(entry) - 1
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (this.#rank(parent) >= entry.rank) break
      this.#swap(at, parent)
      at = parent
    }
  }

  peek (): Ranked | undefined {
    return this.#heap[0]
  }

  pop (): Ranked | undefined {
    const heap = this.#heap
    const top = heap[0]
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return top
    heap[0] = last
    for (let at = 0;;) {
      const left = 2 * at + 1
      const child = this.#rank(left + 1) > this.#rank(left) ? left + 1 : left
      if (child >= heap.length || this.#rank(child) <= last.rank) return top
      this.#swap(at, child)
      at = child
    }
  }

  #rank (at: number): number {
    return this.#heap[at]?.rank ?? -1
  }

  #swap (a: number, b: number): void {
    const [one, other] = [this.#heap[a], this.#heap[b]]
    if (one === undefined || other === undefined) return
    this.#heap[a] = other
    this.#heap[b] = one
  }
}
