/** Removes a peer from the cluster permanently. */
import type { PeerId } from '@libp2p/interface'
import type { RemoveOptions } from '../cluster.ts'
import type { PeerContext } from '../components.ts'
import type { Members } from '../members/members.ts'
import type { Repinner } from './repin.ts'

export interface RemovalComponents {
  readonly context: PeerContext
  readonly members: Members
  readonly repinner: Repinner
}

export async function removePeer (
  { context: { consensus, options: { followerMode } }, members, repinner }: RemovalComponents,
  peer: PeerId,
  { force = false, ...options }: RemoveOptions = {}
): Promise<void> {
  const check = force ? undefined : consensus.peerset.checkRemoval
  await check?.(peer, options)
  if (!followerMode) await repinner.vacate(peer, options)
  // Check again, because moving the pins can take a long time, and another voter may have failed meanwhile.
  await check?.(peer, options)
  // With CRDT consensus, first try to delete the peer from the local member list. If the peer is unresponsive, nothing
  // more is needed.
  if (consensus.name === 'raft' || !await members.forget(peer, options)) await consensus.peerset.remove(peer, options)
}
