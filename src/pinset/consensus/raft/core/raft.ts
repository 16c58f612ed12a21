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
 * The leader steps down if one disk write takes longer than this many heartbeat timeouts. A leader with a stalled disk
 * is of no use, because it cannot apply any entries.
 */
const stalledDisk = 10
/**
 * Messages from peers that are not known voters are accepted only after this many heartbeat timeouts without a leader.
 * The delay gives the known voters time to elect one.
 */
const nonVoterDelay = 3

export type Role = 'follower' | 'candidate' | 'leader'

/**
 * An action that the code driving `Raft` must perform. `Token` is an opaque value that identifies the request to which
 * a reply belongs.
 */
export type Output<Token> =
  /** A request to send. Its outcome must be reported to `Raft.onResponse`, even if the call fails or times out. */
  | { readonly kind: 'call', readonly call: Call }
  /**
   * A reply to send. If `response` is undefined, the request came from the leader of another cluster and must be
   * answered with an error.
   */
  | { readonly kind: 'reply', readonly token: Token, readonly response: Response | undefined }
  /**
   * State to write to disk. Call `written` after the fsync. If the write fails, restart Raft from the state on disk.
   */
  | { readonly kind: 'write', readonly state: DurableState }
  | { readonly kind: 'warning', readonly message: string }
  /** The leader's log and the local log have different histories, so this member must be stopped. */
  | { readonly kind: 'conflict', readonly leader: string, readonly index: number }

export interface RaftComponents {
  readonly self: string
  readonly state: DurableState
  /** Index of the last entry that has been applied to the pinset. */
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
  /**
   * `#afterNextWrite` holds the callbacks to run after the next disk write. `#writing` holds those for the write in
   * progress.
   */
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
   * Advances the time to `clock`, in ms. Each call advances it by at most one heartbeat interval, so that a process
   * that was suspended can read its pending messages before any timeout fires.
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

  /** Handles an incoming request. For a snapshot request, the snapshot data must already be on disk. */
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
   * Called when part of a large request has arrived. If the sender is the leader, this counts as a heartbeat, because
   * its real heartbeats may be stuck behind that request.
   */
  receiving (from: string): void {
    if (from === this.#leader) this.#follow(this.term, from)
  }

  /** Handles the outcome of a call. `response` is undefined if the call failed. */
  onResponse (call: Call, response: Response | undefined): void {
    const { to, request } = call
    if (request.kind === 'timeout-now') return
    // A pre-vote response may simply echo the higher term that this member proposed. Do not switch to that term,
    // because it has not started yet.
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

  /**
   * Advances the commit index to `position`. Used when the leader reports a committed position in a message other than
   * an append.
   */
  learnCommit (position: Position): void {
    if (this.log.has(position)) this.log.commitTo(position.index)
  }

  /**
   * Drops old log entries once this snapshot is on disk. A leader keeps the entries that a follower still needs, to
   * avoid sending it a snapshot: a Go follower merges a snapshot into its existing pinset, so it would miss unpins.
   */
  compact (snapshot: Snapshot): void {
    const matches = Array.from(this.#leading?.followers.values() ?? [], ({ match }) => match)
    this.log.compact(snapshot, Math.min(snapshot.index - this.#settings.trailingLogs, ...matches))
  }

  /**
   * Returns the actions that are waiting to be performed. All changes since the last call are combined into one disk
   * write, and one append request per follower.
   */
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
   * Returns true if messages from `member` must be refused. A peer that is not a known voter is normally refused,
   * because it may belong to another cluster. It is accepted once there has been no leader for a while, because it may
   * have joined while this member was offline and may be the only possible leader. That exception does not apply if
   * this member is the only voter, because then no peer can have joined without its knowledge.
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
    // Reject this append once, so that the leader resends log entry 1 and this member can compare it with its own entry
    // 1. The entries differ if the cluster's initial peers were configured with different voter lists.
    if (previous.index === 1 && log.last.index === 1 && log.commit === 0 && !this.#isFoundingCompared) return false
    // Reject this append, so that the leader sends its snapshot and this member can compare it with its own. Equal log
    // positions do not prove that the snapshots match, because `state import` gives every snapshot the same position.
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
    // Retry a pre-vote sooner than a real vote, because it does not disrupt the cluster. Retries are expected: Go
    // followers refuse pre-votes for up to three timeouts.
    this.#postponeElection(this.#settings.electionTimeout / (kind === 'vote' ? 1 : 5))
    // A member that is being removed may still run for election until its removal is committed, because it may be the
    // only member that can commit the removal. The second-latest list of voters is always treated as committed, even if
    // a restart has reset the commit index.
    const committed = log.configurationAt(Math.max(log.commit, log.configuration.index - 1))
    const isVoter = [log.configuration, committed].some(({ voters }) => voters.includes(this.#self))
    if (this.isJoining || !isVoter) return
    const request = { kind, term: this.term + 1, last: { index: log.last.index, term: log.last.term }, isTransfer }
    this.#leader = undefined
    if (kind === 'vote') this.#setHardState({ term: request.term, votedFor: this.#self })
    // When a pre-vote is retried, keep the votes from earlier attempts and accept late responses. Otherwise a pre-vote
    // could never succeed on a slow network.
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
    // Update `#lastContact` only if there is a leader, and not whenever the term increases. Resetting it too often
    // could make this member vote for a peer that is missing from its list of voters, and then refuse that peer's
    // appends.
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
