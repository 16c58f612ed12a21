/** Raft errors. If the Go implementation has an equivalent error, the message starts with the same text. */
import { errorText } from '../../../base/component.ts'
import { plural } from '../../../base/encoding/counts.ts'
import { CodedError, type ErrorCode, errorCodeOf } from '../../../base/error-codes.ts'

export class NoLeaderError extends Error {
  override name = 'NoLeaderError'
  readonly errorCode?: ErrorCode = 'no_leader'
  constructor (reason = 'context deadline exceeded') {
    super(
      `timed out waiting for leader: ${reason}. Nothing was changed. A majority of the members must be running and connected: \`health raft\` shows the unreachable ones, and what to do`
    )
  }
}

/**
 * Thrown if a change failed but may already be in a member's log. Such a change is not retried, because the retry could
 * undo a later change.
 */
export class OutcomeUnknownError extends Error {
  override name = 'OutcomeUnknownError'
  readonly errorCode?: ErrorCode = 'outcome_unknown'
  /** The message of the cause, without the advice that this class appends to `message`. */
  readonly reason: string
  constructor (cause: unknown) {
    const reason = errorText(cause)
    super(
      errorCodeOf(cause) === 'outcome_unknown'
        ? reason
        : `${reason}: the outcome is unknown. The change may still be committed, so check whether it took effect before retrying`
    )
    this.reason = reason
  }
}

/** Thrown if a change failed without reaching any member's log, so that it is safe to retry. */
export class NotAcceptedError extends Error {
  override name = 'NotAcceptedError'
}

/** The peer cannot become or remain a voter without operator action. */
export class MembershipError extends CodedError {
  override name = 'MembershipError'
}

/** No member of the cluster admitted this peer. */
export class JoinFailedError extends MembershipError {
  constructor (reason: string) {
    super(`could not join: ${reason}`)
  }
}

export class FoundersMissingError extends Error {
  override name = 'FoundersMissingError'
  constructor (unresponsive: readonly string[]) {
    super(
      `waiting for a majority of the servers in consensus.raft.init_peerset. No response from: ${
        unresponsive.join(', ')
      }`
    )
  }
}

/** Signals that this peer was removed from the cluster in the normal way. */
export class RemovedError extends Error {
  override name = 'RemovedError'
  constructor () {
    super('this server was removed from the cluster')
  }
}

/**
 * Thrown if this peer lost its Raft data and created a new, empty cluster before the voters of its real cluster reached
 * it.
 */
export class LostLogError extends MembershipError {
  constructor (member: string) {
    super(
      `this server has lost its Raft data and created an empty cluster, although it is still a voter in the cluster of ${member}. Restart pinswarm to rejoin its original cluster`
    )
  }
}

export const rejoinAdvice = 'start it with `daemon --bootstrap <address of a member>`'

/**
 * Returns a message that tells the user to export the pins. Errors include it before they advise discarding the Raft
 * log.
 */
export const exportFirst = (pinCount: number): string =>
  `This server has ${plural(pinCount, 'file')}: stop it and run \`state export -f pins.json\` first`

/** Returns instructions for moving a peer that already has a Raft log to another cluster. */
export const moveAdvice = (pinCount: number): string =>
  `${exportFirst(pinCount)}. Then run \`state cleanup\`, and ${rejoinAdvice}`

export const recoveryGuide = 'see "Recover from a lost majority" in docs/raft.md'
