/** A voter that mimics a Go peer, including its deviations from the Raft paper. It never becomes the leader. */
import type {
  AppendRequest,
  Entry,
  Position,
  Snapshot,
  VoteRequest
} from '../../../../src/pinset/consensus/raft/core/messages.ts'
import { joiningState } from '../../../../src/pinset/consensus/raft/core/messages.ts'
import { applyTo } from './safety.ts'
import type { Machine, Packet, Reply, World } from './world.ts'

export class GoFollower implements Machine {
  readonly id: string
  applied = 0
  readonly #world: World
  #life: object | undefined
  #term = 0
  #vote = { term: 0, candidate: '' }
  #snapshot = { ...joiningState.snapshot, pins: 0 }
  #entries: Entry[]
  #pins = 0
  #surplus = 0
  #leader: string | undefined
  #lastContact = 0

  constructor (world: World, id: string, entries: readonly Entry[]) {
    this.#world = world
    this.id = id
    this.#entries = [...entries]
  }

  get isUp (): boolean {
    return this.#life !== undefined
  }

  start (): void {
    if (this.isUp) return
    const { time, random, settings: { heartbeatTimeout } } = this.#world
    const life = this.#life = {}
    this.applied = this.#snapshot.index
    this.#pins = this.#snapshot.pins
    this.#surplus = 0
    // A Go peer keeps its current leader until its own periodic timer notices that the heartbeats have stopped.
    const checkLeader = (): void => {
      if (this.#life !== life) return
      if (time.now - this.#lastContact >= heartbeatTimeout) this.#leader = undefined
      time.after(heartbeatTimeout * (1 + random()), checkLeader)
    }
    checkLeader()
  }

  crash (): void {
    this.#life = this.#leader = undefined
  }

  receive ({ from, request, pins }: Packet, reply: Reply): void {
    if (!this.isUp || request.kind === 'timeout-now') return
    const lastIndex = this.#last.index
    let success = false
    if (request.kind !== 'append' && request.kind !== 'snapshot') success = this.#grants(from, request)
    else if (request.term >= this.#term) {
      this.#term = request.term
      this.#leader = from
      success = request.kind === 'append' ? this.#append(request) : this.#install(request.snapshot, pins)
    }
    if (success && request.kind !== 'pre-vote') this.#lastContact = this.#world.time.now
    reply({ term: success ? request.term : this.#term, success, lastIndex })
  }

  get #last (): Position {
    return this.#entries.at(-1) ?? this.#snapshot
  }

  #entryAt (index: number): Entry | undefined {
    return index > this.#snapshot.index ? this.#entries[index - this.#snapshot.index - 1] : undefined
  }

  #append ({ previous, entries, commit }: AppendRequest): boolean {
    const { safety } = this.#world
    const before = previous.index === this.#last.index ? this.#last : this.#entryAt(previous.index)
    if (previous.index > 0 && before?.term !== previous.term) return false
    for (const entry of entries) {
      if (entry.index <= this.#snapshot.index) return false
      // An entry with the same index and term counts as a duplicate, regardless of its content.
      if (this.#entryAt(entry.index)?.term === entry.term) continue
      this.#entries.length = entry.index - this.#snapshot.index - 1
      safety.holds(this.id, entry, this.#last.term)
      this.#entries.push(entry)
    }
    // A Go peer limits the leader's commit index by the end of its own log, instead of by the last entry that it
    // received.
    while (this.applied < Math.min(commit, this.#last.index)) {
      const entry = this.#entryAt(++this.applied) as Entry
      safety.keeps(this.id, entry)
      this.#pins = applyTo(this.#pins, entry)
      safety.applied(this.id, this.applied, this.#pins, this.#surplus)
    }
    return true
  }

  /** Installs a snapshot by merging it into the existing pins, as Go does. */
  #install (snapshot: Snapshot, pins: number): boolean {
    if (snapshot.index <= this.#snapshot.index) return true
    const fits = this.#entryAt(snapshot.index)?.term === snapshot.term
    this.#entries = fits ? this.#entries.filter(({ index }) => index > snapshot.index) : []
    this.#snapshot = { ...snapshot, pins }
    this.#surplus = this.#pins & ~pins
    this.#pins |= pins
    this.applied = snapshot.index
    return true
  }

  #grants (from: string, { kind, term, last, isTransfer }: VoteRequest): boolean {
    const { voters } = this.#entries.findLast((entry) => entry.kind === 'configuration') ?? this.#snapshot.configuration
    // Without a configuration, a Go peer votes for any candidate.
    if (voters.length > 0 && !voters.includes(from)) return false
    if (((this.#leader ?? from) !== from && !isTransfer) || term < this.#term) return false
    const own = this.#last
    const isUpToDate = last.term > own.term || (last.term === own.term && last.index >= own.index)
    if (kind === 'pre-vote') return isUpToDate
    if (term > this.#term) this.#leader = undefined
    this.#term = term
    if (this.#vote.term === term) return this.#vote.candidate === from
    if (isUpToDate) this.#vote = { term, candidate: from }
    return isUpToDate
  }
}
