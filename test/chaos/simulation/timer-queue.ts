/** A binary heap of timers, ordered by deadline, and by creation among equal deadlines. */
export class Timer {
  readonly at: number
  readonly order: number
  readonly wake: () => void
  /** The position in the heap, or -1 after removal. */
  index = -1

  constructor (at: number, order: number, wake: () => void) {
    this.at = at
    this.order = order
    this.wake = wake
  }
}

const precedes = (one: Timer, other: Timer): boolean =>
  one.at < other.at || (one.at === other.at && one.order < other.order)

export class TimerQueue {
  readonly #heap: Timer[] = []
  #created = 0

  get first (): Timer | undefined {
    return this.#heap[0]
  }

  add (at: number, wake: () => void): Timer {
    const timer = new Timer(at, this.#created++, wake)
    this.#fill(this.#heap.length, timer)
    return timer
  }

  /** Does nothing if the timer is not in this queue. */
  remove (timer: Timer): void {
    const { index } = timer
    if (index === -1 || this.#heap[index] !== timer) return
    timer.index = -1
    const last = this.#heap.pop()
    if (last !== undefined && last !== timer) this.#fill(index, last)
  }

  /** Moves the gap at `index` up or down to where `timer` belongs, and puts `timer` there. */
  #fill (index: number, timer: Timer): void {
    const heap = this.#heap
    let gap = index
    while (gap > 0) {
      const parent = heap[(gap - 1) >> 1]
      if (parent === undefined || precedes(parent, timer)) break
      gap = this.#move(parent, gap)
    }
    for (;;) {
      const left = heap[2 * gap + 1]
      const right = heap[2 * gap + 2]
      const child = left !== undefined && right !== undefined && precedes(right, left) ? right : left
      if (child === undefined || precedes(timer, child)) break
      gap = this.#move(child, gap)
    }
    this.#move(timer, gap)
  }

  /** Returns the timer's previous position. */
  #move (timer: Timer, index: number): number {
    const previous = timer.index
    this.#heap[index] = timer
    timer.index = index
    return previous
  }
}
