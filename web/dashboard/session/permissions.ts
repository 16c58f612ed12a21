/** Determines what this page may do in the cluster, so that forbidden actions can be hidden. */
import type { Session } from './session.ts'

/**
 * Returns false if this browser joined as a reader, which cannot change the pinset. Always returns true for a remote
 * peer, because a remote peer does not report whether it is in follower mode.
 */
export const mayChange = ({ peer }: Session): boolean => peer?.joined.role !== 'reader'

export const mayShare = (session: Session): boolean =>
  session.account === undefined ? mayChange(session) : session.account.state.canShare === true

/** Names those who can read every file that is not encrypted, as the subject of a sentence. */
export const readersOf = ({ account }: Session): string => account === undefined ? 'Every member' : 'Whoever stores it'
