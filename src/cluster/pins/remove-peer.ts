/** Removes a peer from the cluster permanently. */
import type { PeerId } from '@libp2p/interface'
import type { RemoveOptions } from '../cluster.ts'
import type { PeerContext } from '../components.ts'
import type { Members } from '../members/members.ts'

export interface RemovalComponents {
  readonly context: PeerContext
  readonly members: Members
}

export async function removePeer (
  { context: { consensus }, members }: RemovalComponents,
  peer: PeerId,
  { force = false, ...options }: RemoveOptions = {}
): Promise<void> {
  if (!force) await consensus.peerset.checkRemoval?.(peer, options)
  // With CRDT consensus, first try to delete the peer from the local member list. If the peer is unresponsive, nothing
  // more is needed.
  if (consensus.name === 'raft' || !await members.forget(peer, options)) await consensus.peerset.remove(peer, options)
}
