/**
 * One member of a Raft cluster, as a state machine without I/O or timers. The host feeds it the time, incoming messages
 * and completed writes, then calls `drain` to get the messages to send and the state to write.
 */
import { Leader } from './leader.ts'
import { RaftLog } from './log.ts'
import type {
  AppendRequest,
  Call,
  DurableState,
  HardState,
  Position,
  Request,
  Response,
  Snapshot,
  SnapshotRequest,
  VoteRequest
} from './messages.ts'
import { isHeartbeat, isImport, majorityOf } from './messages.ts'
import { heartbeatInterval, type RaftSettings } from './settings.ts'

/**
 * A leader steps down if one disk write takes this many heartbeat timeouts, because it cannot apply entries while the
 * write is pending.
 */
const stalledDisk = 10
/**
 * Number of heartbeat timeouts without a leader after which messages from non-voters are accepted. This gives the known
 * voters time to elect a leader.
 */
const nonVoterDelay = 3

export type Role = 'follower' | 'candidate' | 'leader'

/** An action for the host to perform. `Token` is an opaque value that identifies the caller to the host. */
export type Output<Token> =
  /** A request to send. The host must report its outcome to `Raft.onResponse`, even if the call fails or times out. */
  | { readonly kind: 'call', readonly call: Call }
  /**
   * A reply to a request. `response` is undefined if the caller leads another cluster, and the host then replies with
   * an error.
   */
  | { readonly kind: 'reply', readonly token: Token, readonly response: Response | undefined }
  /**
   * State to persist. The host calls `written` once it is fsynced. If the write fails, the host restarts from the state
   * on disk.
   */
  | { readonly kind: 'write', readonly state: DurableState }
  | { readonly kind: 'warning', readonly message: string }
  /** The leader's log has a different history than the local one. The host must stop. */
  | { readonly kind: 'conflict', readonly leader: string, readonly index: number }

export interface RaftComponents {
  readonly self: string
  readonly state: DurableState
  /** The last index that the host has applied. */
  readonly applied: number
  readonly settings: RaftSettings
  /** Returns a random number in [0, 1). */
  readonly random: () => number
}

interface Election {
  readonly request: VoteRequest
  readonly granted: Set<string>
}

export class Raft<Token> {
  readonly log: RaftLog
  readonly #self: string
  readonly #settings: RaftSettings
  readonly #random: () => number
  #hard: HardState
  #isHardChanged = false
  #leader: string | undefined
  #leading: Leader | undefined
  #election: Election | undefined
  #leaderCommit = 0
  #isFoundingCompared = false
  #isImportCompared = false
  /** Milliseconds since the start. Monotonic, and never jumps. */
  #now = 0
  #clock: number | undefined
  #lastContact = 0
  #electionAt = 0
  #outputs: Array<Output<Token>> = []
  /** Callbacks waiting for the next write, and for the write in progress. */
  #afterNextWrite: Array<() => void> = []
  #writing: { readonly since: number, readonly after: Array<() => void> } | undefined

  constructor ({ self, state, applied, settings, random }: RaftComponents) {
    this.#self = self
    this.#settings = settings
    this.#random = random
    this.#hard = { term: state.term, votedFor: state.votedFor, isJoining: state.isJoining }
    this.log = new RaftLog(state, applied)
    if (!this.#isAlone) this.#postponeElection(settings.heartbeatTimeout)
  }

  get term (): number {
    return this.#hard.term
  }
  get isJoining (): boolean {
    return this.#hard.isJoining
  }
  get role (): Role {
    if (this.#leading !== undefined) return 'leader'
    return this.#election === undefined ? 'follower' : 'candidate'
  }
  get leader (): string | undefined {
    return this.#leader
  }
  /** The leader role, if this member is the leader. A new object is created for each term. */
  get leading (): Leader | undefined {
    return this.#leading
  }
  /** The highest commit index received from a leader. May be beyond the end of the local log. */
  get leaderCommit (): number {
    return this.#leaderCommit
  }
  get now (): number {
    return this.#now
  }

  /**
   * Advances time to `clock` (in ms), but by at most one heartbeat interval, so that a process that was suspended can
   * read its pending messages before a timeout fires.
   */
  tick (clock: number): void {
    const settings = this.#settings
    this.#now += Math.min(Math.max(0, clock - (this.#clock ?? clock)), heartbeatInterval(settings))
    this.#clock = clock
    const isStalled = this.#now - (this.#writing?.since ?? this.#now) > stalledDisk * settings.heartbeatTimeout
    if (this.#leading !== undefined) {
      if (isStalled || this.#leading.mustStepDown) this.#follow(this.term, undefined)
      return
    }
    if (this.#now - this.#lastContact >= settings.heartbeatTimeout) this.#leader = undefined
    if (this.#now >= this.#electionAt && this.#writing === undefined) this.#campaign('pre-vote')
  }

  /** Handles a request. The host passes a snapshot request only after the snapshot data is on disk. */
  receive (from: string, request: Request, token: Token): void {
    if (request.kind === 'timeout-now') {
      if (from === this.#leader) this.#campaign('vote', true)
      this.#outputs.push({ kind: 'reply', token, response: this.#response(true) })
      return
    }
    const response = request.kind === 'append' || request.kind === 'snapshot'
      ? this.#onLeaderRequest(from, request)
      : this.#vote(from, request)
    const reply = (): void => {
      this.#outputs.push({ kind: 'reply', token, response })
    }
    // Reply to heartbeats and pre-votes at once. These replies do not depend on persisted state, and waiting for the
    // disk could make the leader's lease expire.
    if (isHeartbeat(request) || request.kind === 'pre-vote') reply()
    else this.#whenDurable(reply)
  }

  /**
   * Reports that part of a long request has arrived. From the leader, this counts as a heartbeat, since real heartbeats
   * may be queued behind the request.
   */
  receiving (from: string): void {
    if (from === this.#leader) this.#follow(this.term, from)
  }

  /** Handles the outcome of a call. `response` is undefined if the call failed. */
  onResponse (call: Call, response: Response | undefined): void {
    const { to, request } = call
    if (request.kind === 'timeout-now') return
    // A pre-vote response may echo the proposed term, which has not actually started.
    const isEcho = request.kind === 'pre-vote' && response?.term === request.term
    if (response !== undefined && response.term > this.term && !isEcho) this.#follow(response.term, undefined)
    else if (request.kind === 'append' || request.kind === 'snapshot') {
      if (request.term === this.term) this.#leading?.onResponse(call, response)
    } else if (response?.success === true) this.#count(request, to)
  }

  written (): void {
    const after = this.#writing?.after ?? []
    this.#writing = undefined
    this.log.written()
    this.#leading?.commit()
    for (const step of after) step()
  }

  /** Commits up to a position that the leader reported as committed outside of an append. */
  learnCommit (position: Position): void {
    if (this.log.has(position)) this.log.commitTo(position.index)
  }

  /**
   * Compacts the log after the host has persisted this snapshot. A leader keeps the entries that a follower still
   * lacks, because a Go peer merges a snapshot into its existing state and would miss removals.
   */
  compact (snapshot: Snapshot): void {
    const matches = Array.from(this.#leading?.followers.values() ?? [], ({ match }) => match)
    this.log.compact(snapshot, Math.min(snapshot.index - this.#settings.trailingLogs, ...matches))
  }

  /** Returns the pending outputs. All changes since the last call share one write, and one append per follower. */
  drain (): ReadonlyArray<Output<Token>> {
    if (this.#writing === undefined && this.#isChanged) {
      this.#writing = { since: this.#now, after: this.#afterNextWrite }
      this.#afterNextWrite = []
      this.#isHardChanged = false
      this.#outputs.push({ kind: 'write', state: { ...this.#hard, ...this.log.takeChanges() } })
    }
    this.#leading?.send()
    const outputs = this.#outputs
    this.#outputs = []
    return outputs
  }

  get #isChanged (): boolean {
    return this.#isHardChanged || this.log.isChanged
  }

  get #isAlone (): boolean {
    const { voters } = this.log.configuration
    return voters.length === 1 && voters[0] === this.#self
  }

  /**
   * Returns true if messages from this peer must be refused because it is not a known voter and may belong to another
   * cluster. After a period without a leader such a peer is accepted, because it may have joined while this member was
   * offline and be the only possible leader. A sole voter always refuses it, since no peer can join without that
   * voter's knowledge.
   */
  #isUnknownPeer (member: string): boolean {
    if (this.isJoining || member === this.#leader || this.log.configuration.voters.includes(member)) return false
    return this.#isAlone || this.#leader !== undefined
      || this.#now - this.#lastContact < nonVoterDelay * this.#settings.heartbeatTimeout
  }

  #onLeaderRequest (from: string, request: AppendRequest | SnapshotRequest): Response | undefined {
    if (this.#isUnknownPeer(from)) return undefined
    if (request.term < this.term) return this.#response(false)
    this.#follow(request.term, from)
    if (request.kind === 'append') return this.#response(isHeartbeat(request) || this.#append(from, request))
    this.#isImportCompared = true
    this.log.install(request.snapshot)
    return this.#response(true)
  }

  #append (leader: string, { term, previous, entries, commit }: AppendRequest): boolean {
    const { log } = this
    this.#leaderCommit = Math.max(this.#leaderCommit, commit)
    if (previous.index >= log.base.index && !log.has(previous)) return false
    // Reject once, so that the leader sends its first entry for comparison. The first entries differ if the founders
    // were configured with different voter lists.
    if (previous.index === 1 && log.last.index === 1 && log.commit === 0 && !this.#isFoundingCompared) return false
    // Reject, so that the leader sends its snapshot for the host to compare. Imported snapshots all have the same
    // position, even if their pins differ.
    if (isImport(previous) && isImport(log.last) && !this.#isImportCompared) return false
    this.#isFoundingCompared = true
    const index = log.merge(entries)
    if (index !== undefined) {
      this.#outputs.push({ kind: 'conflict', leader, index })
      return false
    }
    const end = entries.at(-1) ?? previous
    log.commitTo(Math.min(commit, end.index))
    const hasAllCommitted = end.term === term && (commit < end.index || entries.length === 0)
    if (this.isJoining && hasAllCommitted) this.#setHardState({ isJoining: false })
    return true
  }

  #vote (from: string, { kind, term, last, isTransfer }: VoteRequest): Response {
    const hasOtherLeader = this.#leader !== undefined && this.#leader !== from && !isTransfer
    if (this.#isUnknownPeer(from) || hasOtherLeader || term < this.term) return this.#response(false)
    const own = this.log.last
    const isUpToDate = last.term > own.term || (last.term === own.term && last.index >= own.index)
    if (kind === 'pre-vote') return { ...this.#response(isUpToDate), term }
    if (term > this.term) this.#follow(term, undefined)
    if (!isUpToDate || (this.#hard.votedFor ?? from) !== from) return this.#response(false)
    this.#setHardState({ votedFor: from })
    this.#election = undefined
    this.#postponeElection(this.#settings.heartbeatTimeout)
    return this.#response(true)
  }

  #campaign (kind: VoteRequest['kind'], isTransfer = false): void {
    const { log } = this
    // A pre-vote is not disruptive, so it is retried soon. Go followers refuse it for up to three timeouts.
    this.#postponeElection(this.#settings.electionTimeout / (kind === 'vote' ? 1 : 5))
    // Campaign even after being removed, as long as the removal is not committed: this member may be the only one able
    // to commit it. The second-latest configuration is always committed, even if a restart has reset the commit index.
    const committed = log.configurationAt(Math.max(log.commit, log.configuration.index - 1))
    const isVoter = [log.configuration, committed].some(({ voters }) => voters.includes(this.#self))
    if (this.isJoining || !isVoter) return
    const request = { kind, term: this.term + 1, last: { index: log.last.index, term: log.last.term }, isTransfer }
    this.#leader = undefined
    if (kind === 'vote') this.#setHardState({ term: request.term, votedFor: this.#self })
    // Keep the granted votes when a pre-vote is retried, so that late responses still count. On a slow network, the
    // pre-vote would never succeed without them.
    if (kind === 'vote' || this.#election?.request.kind !== kind) this.#election = { request, granted: new Set() }
    const voteRequest = this.#election.request
    this.#whenDurable(() => {
      for (const to of log.configuration.voters) {
        if (to !== this.#self) this.#outputs.push({ kind: 'call', call: { to, request: voteRequest } })
      }
      this.#count(voteRequest, this.#self)
    })
  }

  #count (request: VoteRequest, voter: string): void {
    const { voters } = this.log.configuration
    if (this.#election?.request !== request || !voters.includes(voter)) return
    if (this.#election.granted.add(voter).size < majorityOf(voters)) return
    if (request.kind === 'pre-vote') this.#campaign('vote')
    else this.#lead()
  }

  #lead (): void {
    this.#election = undefined
    this.#leader = this.#self
    this.#leading = new Leader({
      self: this.#self,
      term: this.term,
      log: this.log,
      settings: this.#settings,
      now: () => this.#now,
      send: (call) => this.#outputs.push({ kind: 'call', call }),
      warn: (message) => this.#outputs.push({ kind: 'warning', message })
    })
  }

  #follow (term: number, leader: string | undefined): void {
    if (term > this.term) this.#setHardState({ term, votedFor: undefined })
    // A higher term alone does not count as contact with a leader. If it did, this member could vote for a peer that it
    // does not know as a voter, and then refuse that peer's appends.
    if (leader !== undefined || this.#leading !== undefined) this.#lastContact = this.#now
    this.#leading = this.#election = undefined
    this.#leader = leader
    this.#postponeElection(this.#settings.heartbeatTimeout)
  }

  #postponeElection (least: number): void {
    this.#electionAt = this.#now + least * (1 + this.#random())
  }

  #setHardState (change: Partial<HardState>): void {
    this.#hard = { ...this.#hard, ...change }
    this.#isHardChanged = true
  }

  /** Runs `step` once the member's current state is on disk. */
  #whenDurable (step: () => void): void {
    if (this.#isChanged) this.#afterNextWrite.push(step)
    else if (this.#writing === undefined) step()
    else this.#writing.after.push(step)
  }

  #response (success: boolean): Response {
    return { term: this.term, success, lastIndex: this.log.last.index }
  }
}
