/** Simulated time: a binary heap of scheduled steps. */
interface Step {
  readonly at: number
  readonly run: () => void
}

export class Timeline {
  /** The current time in ms. */
  now = 0
  steps = 0
  readonly #heap: Step[] = []

  after (ms: number, run: () => void): void {
    const heap = this.#heap
    const step = { at: this.now + ms, run }
    let index = heap.length
    while (index > 0) {
      const parent = heap[(index - 1) >> 1] as Step
      if (parent.at <= step.at) break
      heap[index] = parent
      index = (index - 1) >> 1
    }
    heap[index] = step
  }

  advance (ms: number): void {
    const end = this.now + ms
    for (let step = this.#heap[0]; step !== undefined && step.at <= end; step = this.#heap[0]) {
      this.#removeFirst()
      this.now = step.at
      this.steps++
      step.run()
    }
    this.now = end
  }

  #removeFirst (): void {
    const heap = this.#heap
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return
    let index = 0
    for (let child = 1; child < heap.length; child = 2 * index + 1) {
      if (child + 1 < heap.length && (heap[child + 1] as Step).at < (heap[child] as Step).at) child++
      if ((heap[child] as Step).at >= last.at) break
      heap[index] = heap[child] as Step
      index = child
    }
    heap[index] = last
  }
}
