/** Observes all members, and throws at the first step that violates a Raft safety property. */
import { type RaftLog, sameContent } from '../../../../src/pinset/consensus/raft/core/log.ts'
import type { Entry, Position } from '../../../../src/pinset/consensus/raft/core/messages.ts'

export const properties = {
  'election safety': 'A term has at most one leader, and a member votes at most once per term.',
  'log matching': 'If two logs have an entry with the same index and term, they are identical up to that entry.',
  'leader completeness': 'A leader has every entry that was committed before its term.',
  'state machine safety': 'All members commit and apply the same entry at an index.',
  'fresh reads': 'A confirmed read sees every entry that was committed before the read began.'
} as const
export type Property = keyof typeof properties

export class Violation extends Error {
  override name = 'Violation'
  readonly property: Property | 'liveness'
  constructor (property: Property | 'liveness', what: string) {
    super(`${property}: ${what}`)
    this.property = property
  }
}

/**
 * Applies an entry to the simulated pinset, which is a bit set of 30 pins. A command's bytes are the pin's number, then
 * 1 to pin or 0 to unpin, then a serial number.
 */
export function applyTo (pins: number, entry: Entry): number {
  if (entry.kind !== 'command') return pins
  const bit = 1 << (entry.data[0] ?? 0)
  return entry.data[1] === 1 ? pins | bit : pins & ~bit
}

interface Committed {
  readonly entry: Entry
  /** The term that the first member to see this entry committed was in at that time. */
  readonly inTerm: number
  readonly pins: number
}

export class Safety {
  /** Number of checks per property. */
  readonly checks = Object.fromEntries(Object.keys(properties).map((name) => [name, 0])) as Record<Property, number>
  readonly #leaders = new Map<number, string>()
  readonly #votes = new Map<string, string>()
  readonly #entries = new Map<number, { readonly entry: Entry, readonly termBefore: number | undefined }>()
  readonly #committed: Committed[] = []

  get commit (): number {
    return this.#committed.length
  }
  get elections (): number {
    return this.#leaders.size
  }

  voted (voter: string, term: number, candidate: string): void {
    const key = `${voter} ${term}`
    const before = this.#votes.get(key) ?? candidate
    this.#check('election safety', before === candidate, () => `${voter} votes twice in term ${term}`)
    this.#votes.set(key, candidate)
  }

  leads (member: string, term: number, log: RaftLog): void {
    const before = this.#leaders.get(term) ?? member
    this.#check('election safety', before === member, () => `${before} and ${member} lead term ${term}`)
    this.#leaders.set(term, member)
    // Check only the newest committed entry. Raft's log matching property guarantees that a log with this entry also
    // has all earlier ones.
    const needed = this.#committed.findLast(({ inTerm }) => inTerm <= term)?.entry
    const hasIt = needed === undefined || needed.index < log.base.index || log.has(needed)
    this.#check('leader completeness', hasIt, () => `${member} leads term ${term} without entry ${needed?.index}`)
  }

  /**
   * Checks Raft's log matching property for one entry: its content and the previous entry's term must be the same on
   * all members. By induction, the whole logs then match.
   */
  holds (member: string, entry: Entry, termBefore: number | undefined): void {
    const key = entry.term * 2 ** 24 + entry.index
    const first = this.#entries.get(key) ?? { entry, termBefore }
    const isSame = first.termBefore === termBefore && sameContent(first.entry, entry)
    this.#check('log matching', isSame, () => `${member} has a different entry ${entry.index} of term ${entry.term}`)
    this.#entries.set(key, first)
  }

  commits (member: string, entry: Entry, inTerm: number): void {
    if (entry.index === this.commit + 1) {
      this.#committed.push({ entry, inTerm, pins: applyTo(this.#committed.at(-1)?.pins ?? 0, entry) })
    }
    this.keeps(member, entry)
  }

  /**
   * Checks that the member agrees with the cluster about the committed entry at this index. The entry's term must equal
   * that of the entry that was first committed there.
   */
  keeps (member: string, { index, term }: Position): void {
    const isSame = index === 0 || this.#committed[index - 1]?.entry.term === term
    this.#check(
      'state machine safety',
      isSame,
      () => `${member} has a different or missing committed entry at index ${index}`
    )
  }

  /**
   * Checks that a member has the correct pins after applying the log up to `index`. `surplus` lists extra pins that are
   * allowed, because a Go peer keeps its old pins when it installs a snapshot.
   */
  applied (member: string, index: number, pins: number, surplus = 0): void {
    const right = this.#committed[index - 1]?.pins ?? 0
    const isRight = (pins & right) === right && (pins & ~right & ~surplus) === 0
    this.#check('state machine safety', isRight, () => `${member} has the wrong pins at index ${index}`)
  }

  read (member: string, index: number, commitBefore: number): void {
    this.#check(
      'fresh reads',
      index >= commitBefore,
      () => `${member} read at index ${index} after index ${commitBefore} was committed`
    )
  }

  #check (property: Property, holds: boolean, what: () => string): void {
    this.checks[property]++
    if (!holds) throw new Violation(property, what())
  }
}
