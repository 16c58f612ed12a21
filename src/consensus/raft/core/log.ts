/** The log of one member in memory: its entries, how far they are committed, and how far they are on the disk. */
import { equals } from 'multiformats/bytes'
import type { Configuration, Entry, LogState, Position, Snapshot } from './messages.ts'
import { sameVoters } from './messages.ts'

/** About what an entry takes in memory. */
export const weightOf = (entry: Entry): number => 200 + (entry.kind === 'command' ? entry.data.length : 0)

/** Weight of the entries that are kept behind a snapshot, at most. */
const maxTrailingWeight = 64 << 20

export function sameContent (one: Entry, other: Entry): boolean {
  if (one.kind === 'command') return other.kind === 'command' && equals(one.data, other.data)
  if (one.kind === 'configuration') return other.kind === 'configuration' && sameVoters(one.voters, other.voters)
  return one.kind === other.kind
}

export class RaftLog {
  #snapshot: Snapshot
  #base: Position
  #entries: Entry[] = []
  /** Those that came after the snapshot. */
  #configurations: Configuration[] = []
  #commit: number
  /** The last index that is on the disk. */
  #durable: number
  /** The last index that is on the disk once the running write has ended. */
  #handedOut: number
  #isChanged: boolean

  /** `commit`: an index that is known to be committed. */
  constructor ({ snapshot, base, lastIndex, entries }: LogState, commit: number) {
    this.#snapshot = snapshot
    this.#base = base
    for (const entry of entries) this.append(entry)
    this.#commit = Math.max(commit, snapshot.index)
    this.#durable = this.#handedOut = lastIndex
    this.#isChanged = false
  }

  get snapshot (): Snapshot {
    return this.#snapshot
  }
  /** The position before the first entry. */
  get base (): Position {
    return this.#base
  }
  get last (): Position {
    return this.#entries.at(-1) ?? this.#base
  }
  get commit (): number {
    return this.#commit
  }
  get durable (): number {
    return this.#durable
  }
  /** How far entries may be applied. A state that was ahead of its own log would not fit it after a crash. */
  get applicable (): number {
    return Math.min(this.#commit, this.#durable)
  }
  get isChanged (): boolean {
    return this.#isChanged
  }
  /** The newest one, committed or not. */
  get configuration (): Configuration {
    return this.#configurations.at(-1) ?? this.#snapshot.configuration
  }

  /** True if this is the log of a one-peer cluster that has never had a pin or another voter. */
  get isUnused (): boolean {
    return this.#base.index === 0 && this.configuration.voters.length === 1
      && this.#entries.every(({ index, kind }) => index === 1 || kind === 'noop')
  }

  configurationAt (index: number): Configuration {
    return this.#configurations.findLast((each) => each.index <= index) ?? this.#snapshot.configuration
  }

  entryAt (index: number): Entry | undefined {
    return index > this.#base.index ? this.#entries[index - this.#base.index - 1] : undefined
  }

  termAt (index: number): number | undefined {
    return index === this.#base.index ? this.#base.term : this.entryAt(index)?.term
  }

  has ({ index, term }: Position): boolean {
    return this.termAt(index) === term
  }

  /** Entries from one index to another, both included. It ends early with the one that reaches `maxWeight`. */
  slice (from: number, to: number, maxWeight = Infinity): readonly Entry[] {
    const entries: Entry[] = []
    for (let index = from, weight = 0; index <= to && weight < maxWeight; index++) {
      const entry = this.entryAt(index)
      if (entry === undefined) break
      entries.push(entry)
      weight += weightOf(entry)
    }
    return entries
  }

  append (entry: Entry): void {
    this.#entries.push(entry)
    if (entry.kind === 'configuration' && entry.index > this.#snapshot.index) {
      this.#configurations.push({ index: entry.index, voters: entry.voters })
    }
    this.#isChanged = true
  }

  /** Takes the entries of a leader. Returns the index at which they contradict what cannot change, if they do. */
  merge (entries: readonly Entry[]): number | undefined {
    for (const entry of entries) {
      if (entry.index === this.#base.index && entry.term !== this.#base.term) return entry.index
      if (entry.index <= this.#base.index) continue
      const own = this.entryAt(entry.index)
      if (own?.term === entry.term) {
        if (!sameContent(own, entry)) return entry.index
        continue
      }
      if (entry.index <= this.#commit) return entry.index
      if (own !== undefined) this.#truncateAfter(entry.index - 1)
      this.append(entry)
    }
    return undefined
  }

  commitTo (index: number): void {
    this.#commit = Math.max(this.#commit, index)
  }

  /** Takes the snapshot of a leader. */
  install (snapshot: Snapshot): void {
    // Entries after it may have been acknowledged, so a log that has come as far stays.
    if (snapshot.index > this.#commit && !this.has(snapshot)) {
      this.#truncateAfter(this.#commit)
      this.#entries = []
      this.#configurations = []
      this.#base = this.#snapshot = snapshot
    }
    this.commitTo(snapshot.index)
  }

  /** What a snapshot of the state at this applied index stands for. Undefined where there is one as new. */
  snapshotAt (index: number): Snapshot | undefined {
    const term = this.termAt(index)
    if (term === undefined || index <= this.#snapshot.index) return undefined
    return { index, term, configuration: this.configurationAt(index) }
  }

  /** Takes a snapshot of this member's own state, and drops the entries up to `unneeded`. */
  compact (snapshot: Snapshot, unneeded: number): void {
    if (snapshot.index <= this.#snapshot.index) return
    let base = this.entryAt(snapshot.index)
    for (let weight = 0; base !== undefined && base.index > unneeded && weight < maxTrailingWeight;) {
      weight += weightOf(base)
      base = this.entryAt(base.index - 1)
    }
    if (base !== undefined) {
      this.#entries = this.#entries.slice(base.index - this.#base.index)
      this.#base = { index: base.index, term: base.term }
    }
    this.#snapshot = snapshot
    this.#configurations = this.#configurations.filter(({ index }) => index > snapshot.index)
    this.#isChanged = true
  }

  /** What the disk lacks. `written` must follow before the next call. */
  takeChanges (): LogState {
    const lastIndex = this.last.index
    const entries = this.slice(Math.max(this.#handedOut, this.#base.index) + 1, lastIndex)
    this.#handedOut = lastIndex
    this.#isChanged = false
    return { snapshot: this.#snapshot, base: this.#base, lastIndex, entries }
  }

  written (): void {
    this.#durable = this.#handedOut
  }

  #truncateAfter (index: number): void {
    this.#entries.length = index - this.#base.index
    this.#configurations = this.#configurations.filter((each) => each.index <= index)
    this.#durable = Math.min(this.#durable, index)
    this.#handedOut = Math.min(this.#handedOut, index)
    this.#isChanged = true
  }
}
