/** Replicates the leader's log to one follower. */
import { backoffTime } from '../../../../base/async/backoff.ts'
import type { RaftLog } from './log.ts'
import type { Call, Request, Response } from './messages.ts'
import { origin } from './messages.ts'
import { heartbeatInterval, type RaftSettings } from './settings.ts'

/** Maximum number of appends in flight once the follower's log is known to match. */
const pipelineDepth = 16
/**
 * Size limit of one append, in bytes as estimated by `weightOf`. The entry that reaches the limit is still included.
 */
const maxAppendWeight = 512 << 10
/** Backoff in ms after the first failure. */
const firstBackoff = 10

/** State that the leader shares with the `Replication` object of each follower. */
export interface LeaderContext {
  readonly self: string
  readonly term: number
  readonly log: RaftLog
  readonly settings: RaftSettings
  readonly now: () => number
  readonly send: (call: Call) => void
  readonly warn: (message: string) => void
}

interface Flight {
  readonly call: Call
  /** The values of `next` and `match` when the call was sent. */
  readonly next: number
  readonly match: number
}

export class Replication {
  /** The last index that the follower is known to have. */
  match = 0
  heardAt: number
  /** Sequence number of the latest read request that this follower has confirmed by responding to a heartbeat. */
  confirmed = 0
  readonly #context: LeaderContext
  readonly #to: string
  #next: number
  #flights: Flight[] = []
  /**
   * True while the leader is still searching for the last entry that both logs share. During the search, it sends only
   * one append at a time.
   */
  #isProbing = true
  #rejections = 0
  #failures = 0
  #resumeAt = 0
  #appendedAt = -Infinity
  #sentCommit = 0
  #heartbeatAt = 0
  #sentRead = 0

  constructor (context: LeaderContext, to: string) {
    this.#context = context
    this.#to = to
    this.#next = context.log.last.index
    this.heardAt = context.now()
  }

  /**
   * Sends the follower any heartbeat and entries that are due. `read` is the sequence number of the latest read request
   * that needs confirmation.
   */
  send (read: number): void {
    const { log, settings, term, send } = this.#context
    const now = this.#context.now()
    const inBackoff = now < this.#resumeAt
    if (now >= this.#heartbeatAt || (read > this.#sentRead && !inBackoff)) {
      this.#heartbeatAt = Math.max(now + heartbeatInterval(settings), this.#resumeAt)
      this.#sentRead = read
      send({ to: this.#to, read, request: { kind: 'append', term, previous: origin, entries: [], commit: 0 } })
    }
    if (inBackoff) return
    while (this.#next <= log.last.index && this.#flights.length < (this.#isProbing ? 1 : pipelineDepth)) {
      this.#sendNext()
    }
    // Send an empty append from time to time, so that the follower learns the commit index. Heartbeats do not carry
    // that index, and a follower forgets it when it restarts.
    const pause = this.#sentCommit < log.commit ? settings.commitTimeout : settings.heartbeatTimeout / 4
    if (this.#flights.length === 0 && now - this.#appendedAt >= pause) this.#sendNext()
  }

  /** Handles the outcome of a call. `response` is undefined if the call failed. */
  onResponse (call: Call, response: Response | undefined): void {
    if (response !== undefined) {
      this.heardAt = this.#context.now()
      this.confirmed = Math.max(this.confirmed, call.read ?? 0)
    }
    const flight = this.#flights.find((each) => each.call === call)
    if (flight === undefined) return
    const { request } = call
    if (response?.success === true) this.#accepted(flight)
    else if (response !== undefined && request.kind === 'append') this.#rejected(flight, response)
    else {
      const { now, settings } = this.#context
      this.#resumeAt = now() + backoffTime(++this.#failures, firstBackoff, settings.heartbeatTimeout / 4)
      this.#probeAt(Math.max(this.match + 1, (this.#flights[0] ?? flight).next))
    }
  }

  #sendNext (): void {
    const call = { to: this.#to, request: this.#nextRequest() }
    this.#flights.push({ call, next: this.#next, match: this.match })
    this.#next = endOf(call.request) + 1
    this.#appendedAt = this.#context.now()
    if (call.request.kind === 'append') this.#sentCommit = call.request.commit
    else this.#isProbing = true
    this.#context.send(call)
  }

  #nextRequest (): Request {
    const { log, settings, term } = this.#context
    const index = this.#next - 1
    const previousTerm = log.termAt(index)
    if (previousTerm === undefined) return { kind: 'snapshot', term, snapshot: log.snapshot }
    const entries = log.slice(index + 1, index + settings.maxAppendEntries, maxAppendWeight)
    // Cap the commit index at the last entry sent. A Go follower commits every entry it holds up to that index, even
    // entries that this leader has not sent.
    const commit = Math.min(log.commit, index + entries.length)
    return { kind: 'append', term, previous: { index, term: previousTerm }, entries, commit }
  }

  #accepted (flight: Flight): void {
    this.#flights = this.#flights.slice(this.#flights.indexOf(flight) + 1)
    this.match = Math.max(this.match, endOf(flight.call.request))
    this.#failures = this.#rejections = 0
    if (this.#flights.length === 0) this.#isProbing = false
  }

  #rejected ({ next, match }: Flight, { lastIndex }: Response): void {
    const { log, warn } = this.#context
    if (lastIndex < match) {
      warn(
        `${this.#to} has lost Raft log entries (last index ${lastIndex}, previously ${match}): its data directory is an outdated copy`
      )
      this.match = 0
    }
    const step = 2 ** this.#rejections++
    // On the first rejection, retry from the end of the follower's log instead of going back. This is needed because a
    // Go follower rejects an append that starts at its snapshot if its log continues past the snapshot.
    if (step === 1 && next === match + 1 && lastIndex > match) this.#probeAt(Math.min(lastIndex, log.last.index) + 1)
    else {
      // Retry from an earlier index, doubling the distance after each rejection. Try the first entry of the log before
      // falling back to a snapshot.
      const floor = Math.min(next - 1, Math.max(log.base.index, this.match) + 1)
      this.#probeAt(Math.max(1, Math.min(lastIndex + 1, Math.max(floor, next - step))))
    }
  }

  #probeAt (next: number): void {
    this.#flights = []
    this.#isProbing = true
    this.#next = next
  }
}

/** Returns the index up to which a follower's log matches the leader's after the follower accepts `request`. */
function endOf (request: Request): number {
  if (request.kind === 'append') return request.previous.index + request.entries.length
  return request.kind === 'snapshot' ? request.snapshot.index : 0
}
