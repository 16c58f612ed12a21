/** Determines what this page may do in the cluster, so that forbidden actions can be hidden. */
import type { Session } from './session.ts'

/**
 * Returns false for readers, which cannot change the pinset. A remote peer does not report whether it is in follower
 * mode.
 */
export const mayChange = ({ peer }: Session): boolean => peer?.joined.role !== 'reader'
