/** Returns how far this peer has got with syncing the pinset and with pinning the content allocated to it. */
import type { PeerContext } from '../components.ts'
import type { SyncState } from '../types.ts'

export const syncState = ({ consensus, freshness, tracker }: PeerContext): SyncState => ({
  ...freshness.progress(),
  ...freshness.is('lost') && { lostChanges: true },
  ...freshness.isSyncing && { syncing: true },
  pins: consensus.log.pinset.count(),
  ...tracker.counts(),
  oldestQueued: tracker.oldestQueued()
})
