/** Takes a member out of the cluster for good. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../component.ts'
import type { PeerContext } from './components.ts'
import type { Members } from './members.ts'
import type { Repinner } from './repin.ts'

export interface RemovalParts {
  readonly context: PeerContext
  readonly members: Members
  readonly repinner: Repinner
}

export async function removePeer (
  { context: { consensus, options: { followerMode } }, members, repinner }: RemovalParts,
  peer: PeerId,
  options?: AbortOptions
): Promise<void> {
  if (!followerMode) await repinner.vacate(peer, options)
  // With the CRDT, who is silent is removed by being forgotten.
  if (consensus.name === 'raft' || !await members.forget(peer, options)) await consensus.peerset.remove(peer, options)
}
