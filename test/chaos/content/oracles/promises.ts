/** Derives from the results of operations which items must stay, and which must not be public. */

/** A promise lapses if the machine that made it dies before it has synced. */
interface Promised<Machine> {
  unsyncedOn: Machine | undefined
}

export class Promises<Machine> {
  readonly #kept = new Map<string, Promised<Machine>>()
  readonly #private = new Map<string, Promised<Machine>>()
  /** The machines that have shared each item, and have not synced since. */
  readonly #sharers = new Map<string, Set<Machine>>()

  isKept (item: string): boolean {
    return this.#kept.has(item)
  }

  isPrivate (item: string): boolean {
    return this.#private.has(item)
  }

  added (machine: Machine, item: string): void {
    if (!this.#kept.has(item)) this.#kept.set(item, { unsyncedOn: machine })
  }

  removing (item: string): void {
    this.#kept.delete(item)
  }

  sharing (machine: Machine, item: string): void {
    this.#private.delete(item)
    this.#sharers.set(item, new Set([...this.#sharers.get(item) ?? [], machine]))
  }

  /** An unshare promises nothing if it is concurrent with a share on another machine. */
  unshared (machine: Machine, item: string): void {
    const isConcurrent = [...this.#sharers.get(item) ?? []].some((sharer) => sharer !== machine)
    if (!isConcurrent && !this.#private.has(item)) this.#private.set(item, { unsyncedOn: machine })
  }

  /** Records that these machines, among them most servers, have exchanged all their changes. */
  synced (machines: readonly Machine[]): void {
    for (const machine of machines) {
      for (const sharers of this.#sharers.values()) sharers.delete(machine)
      for (const promised of [...this.#kept.values(), ...this.#private.values()]) {
        if (promised.unsyncedOn === machine) promised.unsyncedOn = undefined
      }
    }
  }

  died (machine: Machine): void {
    for (const promises of [this.#kept, this.#private]) {
      for (const [item, { unsyncedOn }] of promises) if (unsyncedOn === machine) promises.delete(item)
    }
  }
}
