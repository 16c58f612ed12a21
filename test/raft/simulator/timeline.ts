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
    let place = heap.length
    while (place > 0) {
      const parent = heap[(place - 1) >> 1] as Step
      if (parent.at <= step.at) break
      heap[place] = parent
      place = (place - 1) >> 1
    }
    heap[place] = step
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
    let place = 0
    for (let child = 1; child < heap.length; child = 2 * place + 1) {
      if (child + 1 < heap.length && (heap[child + 1] as Step).at < (heap[child] as Step).at) child++
      if ((heap[child] as Step).at >= last.at) break
      heap[place] = heap[child] as Step
      place = child
    }
    heap[place] = last
  }
}
