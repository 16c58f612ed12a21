/** Runs the production Raft core on a simulated disk and clock. */
import type { Leader, Read } from '../../../../src/pinset/consensus/raft/core/leader.ts'
import type { DurableState, Position } from '../../../../src/pinset/consensus/raft/core/messages.ts'
import { type Output, Raft } from '../../../../src/pinset/consensus/raft/core/raft.ts'
import { tickInterval } from '../../../../src/pinset/consensus/raft/core/settings.ts'
import { applyTo, Violation } from './safety.ts'
import type { Machine, Packet, Reply, World } from './world.ts'

export class Member implements Machine {
  readonly id: string
  /** Undefined while the member is down. */
  raft: Raft<Reply> | undefined
  applied = 0
  /** Maximum duration of a write in ms. */
  diskTime = 3
  /** The clock's offset in ms, and its speed relative to simulated time. */
  clockOffset = 0
  clockRate = 1
  /** Number of applied entries after which the member takes a snapshot. */
  snapshotThreshold = Infinity
  readonly #world: World
  #disk: DurableState
  #writing: DurableState | undefined
  /** The pinset (as a bit set) in each snapshot on disk, keyed by the snapshot's log index. */
  readonly #snapshots = new Map([[0, 0]])
  #pins = 0
  /**
   * The last state of the state machine that reached the disk. It may be older than the current state, because it is
   * written without fsync.
   */
  #flushed = { applied: 0, pins: 0 }
  #reads: Array<{ readonly read: Read, readonly commitBefore: number }> = []
  #seen: { last?: Position, commit: number, leading?: Leader | undefined } = { commit: 0 }

  constructor (world: World, id: string, disk: DurableState) {
    this.#world = world
    this.id = id
    this.#disk = disk
  }

  get isUp (): boolean {
    return this.raft !== undefined
  }

  start (): void {
    if (this.isUp) return
    const { random, settings, time } = this.#world
    this.applied = this.#flushed.applied
    this.#pins = this.#flushed.pins
    const raft = this.raft = new Raft<Reply>({
      self: this.id,
      state: this.#disk,
      applied: this.applied,
      settings,
      random
    })
    this.#seen = { commit: 0 }
    const tick = (): void => {
      if (this.raft !== raft) return
      this.clockOffset += (this.clockRate - 1) * tickInterval(settings)
      raft.tick(time.now + this.clockOffset)
      this.#settle(raft)
      time.after(tickInterval(settings), tick)
    }
    time.after(random() * tickInterval(settings), tick)
  }

  /**
   * Crashes the member. A write in progress either completes or is lost entirely, because a partial write would fail
   * its checksum.
   */
  crash (): void {
    if (this.#world.random() < 0.5) this.#finishWrite()
    this.raft = this.#writing = undefined
  }

  receive ({ from, request, pins }: Packet, reply: Reply): void {
    if (this.raft === undefined) return
    if (request.kind === 'snapshot') this.#snapshots.set(request.snapshot.index, pins)
    this.raft.receive(from, request, reply)
    this.#settle(this.raft)
  }

  /** Calls `act` only if this member believes it is the leader. */
  asLeader (act: (leader: Leader, voters: readonly string[]) => void): void {
    const { raft } = this
    if (raft?.leading?.isOpen !== true) return
    act(raft.leading, raft.log.configuration.voters)
    this.#settle(raft)
  }

  read (): void {
    this.asLeader((leader) => this.#reads.push({ read: leader.read(), commitBefore: this.#world.safety.commit }))
  }

  #settle (raft: Raft<Reply>): void {
    this.#watch(raft)
    this.#apply(raft)
    for (const output of raft.drain()) this.#execute(raft, output)
  }

  #execute (raft: Raft<Reply>, output: Output<Reply>): void {
    const world = this.#world
    if (output.kind === 'reply') output.token(output.response)
    else if (output.kind === 'call') {
      const { to, request } = output.call
      const pins = request.kind === 'snapshot' ? this.#snapshots.get(request.snapshot.index) ?? -1 : 0
      if (request.kind === 'vote') world.safety.voted(this.id, request.term, this.id)
      world.call({ from: this.id, to, request, pins }, (response) => {
        if (this.raft !== raft) return
        raft.onResponse(output.call, response)
        this.#settle(raft)
      })
    } else if (output.kind === 'write') {
      this.#writing = output.state
      world.time.after(world.random() * this.diskTime, () => {
        if (this.raft !== raft) return
        this.#finishWrite()
        raft.written()
        this.#settle(raft)
      })
    } else {
      const what = output.kind === 'warning' ? output.message : `${this.id} found a conflict at index ${output.index}`
      throw new Violation('state machine safety', what)
    }
  }

  #finishWrite (): void {
    const write = this.#writing
    if (write === undefined) return
    const end = write.entries[0]?.index ?? write.lastIndex + 1
    const kept = this.#disk.entries.filter(({ index }) => index > write.base.index && index < end)
    this.#disk = { ...write, entries: kept.concat(write.entries) }
    this.#writing = undefined
  }

  /** Reports the changes made in the current simulation step to the safety checker. */
  #watch ({ log, term, leading }: Raft<Reply>): void {
    const { safety, onMoment } = this.#world
    const seen = this.#seen
    if (seen.last !== log.last) {
      const from = seen.last !== undefined && log.has(seen.last) ? seen.last.index : log.base.index
      for (const entry of log.slice(from + 1, Infinity)) safety.holds(this.id, entry, log.termAt(entry.index - 1))
      seen.last = log.last
    }
    if (seen.commit < log.commit) {
      for (const entry of log.slice(Math.max(seen.commit, log.base.index) + 1, log.commit)) {
        safety.commits(this.id, entry, term)
      }
      seen.commit = log.commit
      if (leading !== undefined) onMoment(this.id, 'commits')
    }
    safety.keeps(this.id, { index: log.commit, term: log.termAt(log.commit) ?? -1 })
    if (seen.leading !== leading) {
      seen.leading = leading
      this.#reads = []
      if (leading !== undefined) onMoment(this.id, 'leads')
    }
    if (leading === undefined) return
    safety.leads(this.id, term, log)
    for (let [next] = this.#reads; next !== undefined && leading.isConfirmed(next.read); [next] = this.#reads) {
      safety.read(this.id, next.read.index, next.commitBefore)
      this.#reads.shift()
    }
  }

  #apply (raft: Raft<Reply>): void {
    const { log } = raft
    if (this.applied >= log.applicable || log.applicable < log.snapshot.index) return
    if (this.applied < log.base.index) {
      this.applied = log.snapshot.index
      this.#pins = this.#snapshots.get(this.applied) ?? -1
    }
    this.#pins = log.slice(this.applied + 1, log.applicable).reduce(applyTo, this.#pins)
    this.applied = log.applicable
    this.#world.safety.applied(this.id, this.applied, this.#pins)
    if (this.#world.random() < 0.2) this.#flushed = { applied: this.applied, pins: this.#pins }
    const snapshot = log.snapshotAt(this.applied)
    if (snapshot === undefined || snapshot.index - log.snapshot.index < this.snapshotThreshold) return
    this.#snapshots.set(snapshot.index, this.#pins)
    raft.compact(snapshot)
  }
}
