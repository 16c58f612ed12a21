/** Returns this peer's progress in syncing the pinset and in pinning its own pins. */
import type { PeerContext } from '../components.ts'
import type { SyncState } from '../types.ts'

export const syncState = ({ consensus, tracker }: PeerContext): SyncState => ({
  ...consensus.progress(),
  pins: consensus.log.pinset.count(),
  ...tracker.counts(),
  oldestQueued: tracker.oldestQueued()
})
