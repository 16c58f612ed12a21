/** Derives from the results of operations which servers must not serve which items. */

export class WithdrawalOracle<Machine> {
  /** For each item, the machines that have each withdrawal since its last share. */
  readonly #final = new Map<string, Array<Set<Machine>>>()
  /** For each item, the machines that have each of its withdrawals, lifted or not. */
  readonly #all = new Map<string, Array<Set<Machine>>>()

  withdrawn (machine: Machine, item: string, isCertain: boolean): void {
    const informed = new Set([machine])
    for (const map of isCertain ? [this.#final, this.#all] : [this.#all]) map.getOrInsert(item, []).push(informed)
  }

  /** Records a share that may begin now. Returns true if its server has every withdrawal of the item. */
  sharing (machine: Machine, item: string): boolean {
    this.#final.delete(item)
    return (this.#all.get(item) ?? []).every((informed) => informed.has(machine))
  }

  mustHide (machine: Machine, item: string): boolean {
    return (this.#final.get(item) ?? []).some((informed) => informed.has(machine))
  }

  /** Records that these machines have been connected for long enough to exchange everything. */
  met (machines: readonly Machine[]): void {
    for (const machine of machines) this.gave(machine, machines)
  }

  gave (from: Machine, to: readonly Machine[]): void {
    for (const informed of [...this.#all.values()].flat()) {
      if (informed.has(from)) to.forEach((each) => informed.add(each))
    }
  }
}
