/** Collects the browser benchmark results: each measurement's values across rounds, and its goal. */
import { median } from '../load.ts'

export class Figures {
  readonly #values = new Map<string, { readonly goal: string, readonly values: number[] }>()

  /** Records a value, and prints it to stderr immediately so that a long benchmark shows progress. */
  note (name: string, value: number, goal = ''): void {
    const figure = this.#values.get(name) ?? { goal, values: [] }
    this.#values.set(name, figure)
    figure.values.push(value)
    process.stderr.write(`${name}: ${format(value)}\n`)
  }

  /** Returns one line per measurement with its median, range and goal. */
  lines (): readonly string[] {
    const width = Math.max(...[...this.#values.keys()].map((name) => name.length))
    return [...this.#values].map(([name, { goal, values }]) => {
      const spread = values.length === 1
        ? ''
        : ` (${format(Math.min(...values))} to ${format(Math.max(...values))}, ${values.length} rounds)`
      return `${name.padEnd(width)} ${format(median(values)).padStart(9)}${
        goal === '' ? '' : `  goal ${goal}`
      }${spread}`
    })
  }
}

const format = (value: number): string => Number.isNaN(value) ? '-' : value >= 100 ? value.toFixed(0) : value.toFixed(2)
