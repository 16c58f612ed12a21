/** What can go wrong with Raft. Texts begin as Go's do, where Go has one. */

export class NoLeaderError extends Error {
  override name = 'NoLeaderError'
  constructor (reason = 'context deadline exceeded') {
    super(
      `timed out waiting for leader: ${reason}. Nothing was changed. More than half of the members must run and reach each other`
    )
  }
}

/** The change may be in a log already. It is not tried again, since it could then undo a later one. */
export class OutcomeUnknownError extends Error {
  override name = 'OutcomeUnknownError'
  constructor (reason: string) {
    super(
      reason.includes(unknown)
        ? reason
        : `${reason}: ${unknown}, the change may still be committed. Look before you repeat it`
    )
  }
}
const unknown = 'the outcome is unknown'

/** No log has the change, so it is safe to try again. */
export class NotTakenError extends Error {
  override name = 'NotTakenError'
}

/** A peer cannot become a voter, or stay one, until its operator acts. */
export class MembershipError extends Error {
  override name = 'MembershipError'
}

export class FoundersMissingError extends Error {
  override name = 'FoundersMissingError'
  constructor (silent: readonly string[]) {
    super(`it waits for more than half of consensus.raft.init_peerset. These do not answer: ${silent.join(', ')}`)
  }
}

/** The orderly end of a membership. */
export class RemovedError extends Error {
  override name = 'RemovedError'
  constructor () {
    super('this peer was removed from the cluster')
  }
}

export const joinAnew = 'start it with `daemon --bootstrap <address of a member>`'
