/** Removes a peer from the cluster permanently. */
import type { PeerId } from '@libp2p/interface'
import type { Startable } from '../../base/component.ts'
import type { PeerContext } from '../components.ts'
import type { RemoveOptions } from '../types.ts'
import type { Members } from './members.ts'

/**
 * Prevents content from being lost when a peer is removed. Each method that takes a `remove` callback calls it once the
 * removal is safe.
 */
export interface RemovalGuard extends Startable {
  /** Returns the IDs of the peers that are being drained. */
  draining: () => ReadonlySet<string>
  /** Called when a peer is found to be offline. Completes its removal, if an operator has asked for that. */
  stopped: (peer: PeerId) => void
  remove: (peer: PeerId, options: RemoveOptions, remove: () => Promise<void>) => Promise<void>
  /** Calls `remove` once it is safe to remove `peer`. Used when a Go peer has requested the removal. */
  removeForGo: (peer: PeerId, remove: () => Promise<void>) => Promise<void>
  /** Calls `remove` once it is safe for this peer to leave the cluster. */
  leave: (remove: () => Promise<void>) => Promise<void>
}

export interface RemovalComponents {
  readonly context: PeerContext
  readonly members: Members
  /** Protects the replicas of the peer. Without this service, only an offline CRDT peer can be removed. */
  readonly drains: RemovalGuard | undefined
}

export async function removePeer (
  { context: { consensus }, members, drains }: RemovalComponents,
  peer: PeerId,
  { force = false, ...options }: RemoveOptions = {}
): Promise<void> {
  const check = force ? undefined : consensus.peerset.checkRemoval
  const remove = async (): Promise<void> => {
    await check?.(peer, options)
    // With CRDT consensus, first try to delete the peer from the local member list. If the peer is unresponsive,
    // nothing more is needed.
    if (consensus.name === 'raft' || !await members.forget(peer, options)) await consensus.peerset.remove(peer, options)
  }
  if (drains === undefined) return await remove()
  // This check brings a Raft pinset up to date. It is repeated, because a voter may fail while replicas are confirmed.
  await check?.(peer, options)
  await drains.remove(peer, { ...options, force }, remove)
}
