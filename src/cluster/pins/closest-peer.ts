/** Selects the one peer that handles a CID: the closest trusted peer, or the Raft leader. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { closestAmong } from '../../pin/distance.ts'
import type { PeerContext } from '../components.ts'

/**
 * Returns a predicate that is true if this peer is the trusted peer closest to a CID, ignoring `except`. Light peers
 * are ignored, because a sleeping or read-only one would not do the work. A pinswarm Raft leader handles every CID.
 */
export async function closestFor (
  { self, consensus, monitor }: Pick<PeerContext, 'self' | 'consensus' | 'monitor'>,
  except: readonly PeerId[] = []
): Promise<(cid: CID) => boolean> {
  const { peerset, trust } = consensus
  if (consensus.isInCharge?.() !== undefined) return () => consensus.isInCharge?.() === true
  return closestAmong(
    self,
    (await peerset.peers()).filter((peer) =>
      !peer.equals(self) && trust.isTrusted(peer) && monitor.latestPing(peer)?.light !== true
      && !except.some((left) => left.equals(peer))
    )
  )
}
