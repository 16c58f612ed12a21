/** What this page may do in the cluster: what would be refused is not offered. */
import type { Session } from './session.ts'

/** Readers follow the pinset and change nothing. A remote peer does not tell whether it follows. */
export const mayChange = ({ peer }: Session): boolean => peer?.joined.role !== 'reader'
