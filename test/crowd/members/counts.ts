/** Counts events by name. */
export class Counts {
  readonly #counts = new Map<string, number>()

  add (name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1)
  }

  snapshot (): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#counts].toSorted(([one], [other]) => one.localeCompare(other)))
  }
}
