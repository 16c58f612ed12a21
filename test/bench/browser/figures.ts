/** Collects the values of each browser benchmark measurement across rounds. */
import { median } from '../load/load.ts'

export class Figures {
  readonly #values = new Map<string, number[]>()

  /** Records a value, and prints it to stderr immediately so that a long benchmark shows progress. */
  note (name: string, value: number): void {
    this.#values.set(name, [...this.#values.get(name) ?? [], value])
    process.stderr.write(`${name}: ${format(value)}\n`)
  }

  /** Returns one line per measurement with its median and range. */
  lines (): readonly string[] {
    const width = Math.max(...[...this.#values.keys()].map((name) => name.length))
    return [...this.#values].map(([name, values]) => {
      const spread = values.length === 1
        ? ''
        : ` (${format(Math.min(...values))} to ${format(Math.max(...values))}, ${values.length} rounds)`
      return `${name.padEnd(width)} ${format(median(values)).padStart(9)}${spread}`
    })
  }
}

const format = (value: number): string => Number.isNaN(value) ? '-' : value >= 100 ? value.toFixed(0) : value.toFixed(2)
