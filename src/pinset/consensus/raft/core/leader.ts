/**
 * The leader role for one term: appends and commits entries, confirms reads, changes voters and transfers leadership.
 */
import type { Call, EntryContent, Position, Response } from './messages.ts'
import { majorityOf } from './messages.ts'
import { type LeaderContext, Replication } from './replication.ts'

/**
 * A pending read request. It can be answered once a majority has confirmed that this member is still the leader, and
 * the log has been applied up to this position.
 */
export interface Read extends Position {
  readonly number: number
}

export class Leader {
  readonly #context: LeaderContext
  readonly #followers = new Map<string, Replication>()
  /** Index of the first entry of this term. */
  readonly #first: number
  #reads = 0
  /** A removed voter that keeps receiving the log for a short time, so that it learns of its removal. */
  #removed: { readonly voter: string, readonly until: number } | undefined
  #transfer: { readonly until: number, isRequested: boolean } | undefined

  constructor (context: LeaderContext) {
    this.#context = context
    this.#first = this.#append({ kind: 'noop' }).index
    for (const voter of context.log.configuration.voters) {
      if (voter !== context.self) this.#followers.set(voter, new Replication(context, voter))
    }
  }

  get followers (): ReadonlyMap<string, Readonly<Pick<Replication, 'match' | 'heardAt'>>> {
    return this.#followers
  }

  /** True if the leader accepts new entries, which it does except during a leadership transfer. */
  get isOpen (): boolean {
    return this.#transfer === undefined
  }

  /**
   * True if the leader may add or remove a voter. This requires that the previous membership change is committed, and
   * that the leader has committed an entry in its own term. Otherwise the old and new majorities might not overlap.
   */
  get mayChangeVoters (): boolean {
    const { log } = this.#context
    return this.isOpen && log.configuration.index <= log.commit && this.#first <= log.commit
  }

  /**
   * True if the leader must step down, because a majority has not responded within the lease timeout or because its own
   * removal is committed.
   */
  get mustStepDown (): boolean {
    const { self, log, settings, now } = this.#context
    const { index, voters } = log.configuration
    return (index <= log.commit && !voters.includes(self))
      || now() - this.#ofMajority(now(), ({ heardAt }) => heardAt) > settings.leaderLeaseTimeout
  }

  propose (data: Uint8Array): Position {
    return this.#append({ kind: 'command', data })
  }

  /** Adds a voter. Requires `mayChangeVoters`, and the peer must not be a voter yet. */
  addVoter (voter: string): Position {
    const position = this.#setVoters([...this.#context.log.configuration.voters, voter])
    this.#followers.set(voter, new Replication(this.#context, voter))
    return position
  }

  /** Removes a voter. Requires `mayChangeVoters`, and it must not be the last voter. */
  removeVoter (voter: string): Position {
    const { log, settings, now } = this.#context
    const position = this.#setVoters(log.configuration.voters.filter((each) => each !== voter))
    this.#removed = { voter, until: now() + settings.heartbeatTimeout }
    return position
  }

  /**
   * Starts a read request. It is confirmed once a majority responds to the next heartbeats, so its correctness does not
   * depend on clocks.
   */
  read (): Read {
    const { log, term } = this.#context
    return { number: ++this.#reads, index: Math.max(log.commit, this.#first), term }
  }

  isConfirmed ({ number, index }: Read): boolean {
    return index <= this.#context.log.commit && this.#ofMajority(number, ({ confirmed }) => confirmed) >= number
  }

  /**
   * Starts a leadership transfer: asks the first follower that has the whole log to start an election. If no follower
   * wins in time, this member remains the leader.
   */
  transfer (): void {
    const { now, settings } = this.#context
    this.#transfer ??= { until: now() + settings.electionTimeout, isRequested: false }
  }

  onResponse (call: Call, response: Response | undefined): void {
    this.#followers.get(call.to)?.onResponse(call, response)
    this.commit()
  }

  /**
   * Called when a follower accepts another part of a large request. This counts as contact for the leader lease, which
   * is safe because reads do not rely on the lease.
   */
  sending (voter: string): void {
    const follower = this.#followers.get(voter)
    if (follower !== undefined) follower.heardAt = this.#context.now()
  }

  commit (): void {
    const { log } = this.#context
    if (log.commit === log.last.index) return
    const index = this.#ofMajority(log.durable, ({ match }) => match)
    // Advance the commit index only to an entry of the current term, because an entry of an earlier term can still be
    // overwritten even if a majority has it.
    if (index >= this.#first) log.commitTo(index)
  }

  /** Sends the heartbeats and entries that are due. */
  send (): void {
    if (this.#removed !== undefined && this.#context.now() > this.#removed.until) this.#dropRemoved()
    for (const follower of this.#followers.values()) follower.send(this.#reads)
    this.#handOver()
  }

  #handOver (): void {
    const { log, now, send } = this.#context
    if (this.#transfer !== undefined && now() > this.#transfer.until) this.#transfer = undefined
    if (this.#transfer?.isRequested !== false || log.commit < log.last.index) return
    const [successor] = [...this.#followers]
      .filter(([voter, { match }]) => match === log.last.index && voter !== this.#removed?.voter)
      .sort(([, one], [, other]) => other.heardAt - one.heardAt)
    if (successor === undefined) return
    this.#transfer.isRequested = true
    send({ to: successor[0], request: { kind: 'timeout-now' } })
  }

  #setVoters (voters: readonly string[]): Position {
    this.#dropRemoved()
    return this.#append({ kind: 'configuration', voters })
  }

  #dropRemoved (): void {
    if (this.#removed !== undefined) this.#followers.delete(this.#removed.voter)
    this.#removed = undefined
  }

  #append (content: EntryContent): Position {
    const { log, term } = this.#context
    const entry = { index: log.last.index + 1, term, ...content }
    log.append(entry)
    return entry
  }

  /** Returns the highest value, such as a log index, that a majority of the voters has reached. */
  #ofMajority (own: number, of: (follower: Replication) => number): number {
    const { voters } = this.#context.log.configuration
    const values = voters.map((voter) => {
      const follower = this.#followers.get(voter)
      return follower === undefined ? own : of(follower)
    })
    return values.sort((one, other) => other - one)[majorityOf(voters) - 1] ?? 0
  }
}
