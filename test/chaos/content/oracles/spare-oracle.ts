/** Counts the machines that hold some complete version of a name, and checks that retention does not lower that. */
import { isAllocatedTo, type Pin } from '../../../../src/model/pin/pin.ts'
import type { Member } from '../workloads/actions.ts'
import type { Violate } from './oracle.ts'

export class SpareOracle {
  readonly #members: readonly Member[]
  readonly #minimum: number
  readonly #violate: Violate
  /** The block keys of each version that has not been removed, and the members that know it to be theirs, by CID. */
  readonly #versions = new Map<string, { readonly blocks: readonly string[], readonly holders: Set<Member> }>()
  /** The removal that left too few machines with a version, and the number that the cluster must reach again. */
  #debt: { readonly text: string, readonly count: number } | undefined

  constructor (members: readonly Member[], minimum: number, violate: Violate) {
    this.#members = members
    this.#minimum = minimum
    this.#violate = violate
  }

  /** Records that a member has received the pin of a version, or a change of it. */
  pinned (member: Member, pin: Pin, blocks: readonly string[]): void {
    const version = this.#versions.get(pin.cid.toString()) ?? { blocks, holders: new Set() }
    version.holders[isAllocatedTo(pin, member.id) ? 'add' : 'delete'](member)
    this.#versions.set(pin.cid.toString(), version)
  }

  /** Records an automatic removal. `text` describes it. */
  removed (cid: string, text: string): void {
    this.hasRecovered()
    const count = Math.min(this.#count(), this.#minimum)
    this.#versions.delete(cid)
    if (this.#count() < count) this.#debt ??= { text, count }
  }

  /** Returns true if as many machines hold a version as before the last harmful removal. */
  hasRecovered (): boolean {
    if (this.#debt !== undefined && this.#count() >= this.#debt.count) this.#debt = undefined
    return this.#debt === undefined
  }

  /** Call it once the cluster has had time to recover, and before any machine gets more space. */
  expectRecovered (): void {
    if (this.hasRecovered()) return
    this.#violate('spare', `${this.#debt?.text}, and only ${this.#count()} machines still hold a complete version`)
  }

  #count (): number {
    const versions = [...this.#versions.values()]
    return this.#members.filter((member) =>
      versions.some(({ blocks, holders }) =>
        holders.has(member) && blocks.every((key) => member.ipfs.blocks.isIntact(key))
      )
    ).length
  }
}
