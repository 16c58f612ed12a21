/** Returns how far this peer has got with syncing the pinset and with pinning the content allocated to it. */
import { progressOfPeer } from '../../model/log-progress.ts'
import type { PeerContext } from '../components.ts'
import type { SyncState } from '../types.ts'

export const syncState = ({ consensus, lag, hasLostChanges, tracker }: PeerContext): SyncState => ({
  ...progressOfPeer({ consensus, lag }),
  ...hasLostChanges?.() === true && { lostChanges: true },
  pins: consensus.log.pinset.count(),
  ...tracker.counts(),
  oldestQueued: tracker.oldestQueued()
})
