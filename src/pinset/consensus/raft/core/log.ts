/** A member's in-memory Raft log: its entries, the commit index and the last persisted index. */
import { equals } from 'multiformats/bytes'
import type { Configuration, Entry, LogState, Position, Snapshot } from './messages.ts'
import { sameVoters } from './messages.ts'

/** Estimates the memory use of an entry in bytes. */
export const weightOf = (entry: Entry): number => 200 + (entry.kind === 'command' ? entry.data.length : 0)

/**
 * Memory limit in bytes for the old log entries that are kept after a snapshot has been taken. Entry sizes are
 * estimated with `weightOf`.
 */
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
  /** The changes to the set of voters that were appended after the snapshot. */
  #configurations: Configuration[] = []
  #commit: number
  /** The last index that is on disk. */
  #durable: number
  /** The last index that will be on disk when the write in progress completes. */
  #pendingDurable: number
  #isChanged: boolean

  /** Restores the log from its stored state. `commit` is an index that is known to be committed. */
  constructor ({ snapshot, base, lastIndex, entries }: LogState, commit: number) {
    this.#snapshot = snapshot
    this.#base = base
    for (const entry of entries) this.append(entry)
    this.#commit = Math.max(commit, snapshot.index)
    this.#durable = this.#pendingDurable = lastIndex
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
  /**
   * The highest log index that may be applied to the pinset. An entry must be committed and also on disk, so that the
   * pinset is never ahead of the log after a crash.
   */
  get applicable (): number {
    return Math.min(this.#commit, this.#durable)
  }
  get isChanged (): boolean {
    return this.#isChanged
  }
  /** The latest configuration, whether committed or not. */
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

  /**
   * Returns the entries from index `from` to `to`, inclusive. Stops early once their total estimated size (`weightOf`)
   * reaches `maxWeight`.
   */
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

  /**
   * Merges a leader's entries into the log, and returns undefined on success. If an entry conflicts with a local entry
   * that must not be overwritten, stops there and returns its index.
   */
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

  /** Installs a snapshot from the leader. */
  install (snapshot: Snapshot): void {
    // Discard the local log only if it does not contain the snapshot's last entry. A log that does contain it must be
    // kept, because it may also hold later entries that this member has already acknowledged.
    if (snapshot.index > this.#commit && !this.has(snapshot)) {
      this.#truncateAfter(this.#commit)
      this.#entries = []
      this.#configurations = []
      this.#base = this.#snapshot = snapshot
    }
    this.commitTo(snapshot.index)
  }

  /** Returns the metadata for a snapshot at `index`, or undefined if the current snapshot already covers it. */
  snapshotAt (index: number): Snapshot | undefined {
    const term = this.termAt(index)
    if (term === undefined || index <= this.#snapshot.index) return undefined
    return { index, term, configuration: this.configurationAt(index) }
  }

  /**
   * Records a snapshot that this member has taken, and drops the old log entries. `unneeded` is the last log index that
   * is no longer needed.
   */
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

  /** Returns the changes that are not yet on disk. Call `written` before calling this method again. */
  takeChanges (): LogState {
    const lastIndex = this.last.index
    const entries = this.slice(Math.max(this.#pendingDurable, this.#base.index) + 1, lastIndex)
    this.#pendingDurable = lastIndex
    this.#isChanged = false
    return { snapshot: this.#snapshot, base: this.#base, lastIndex, entries }
  }

  written (): void {
    this.#durable = this.#pendingDurable
  }

  #truncateAfter (index: number): void {
    this.#entries.length = index - this.#base.index
    this.#configurations = this.#configurations.filter((each) => each.index <= index)
    this.#durable = Math.min(this.#durable, index)
    this.#pendingDurable = Math.min(this.#pendingDurable, index)
    this.#isChanged = true
  }
}
