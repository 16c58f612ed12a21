/** Selects the one peer that handles a CID: the closest trusted peer, or the Raft leader. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { closestAmong } from '../../pin/distance.ts'
import type { PeerContext } from '../components.ts'

/**
 * Returns a predicate that tests whether this peer is the trusted peer closest to a CID. Peers in `except` are ignored.
 * Light peers are ignored too, because they may be asleep or read-only. With Raft, a pinswarm leader handles every CID.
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
