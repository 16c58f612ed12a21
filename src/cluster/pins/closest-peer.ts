/**
 * Decides which peer is responsible for a CID, so that only one peer expires its pin. That is the Raft
 * leader, or the trusted peer that is closest to the CID.
 */
import type { CID } from 'multiformats/cid'
import { closestAmong } from '../../model/pin/distance.ts'
import type { PeerContext } from '../components.ts'
import { wrongClocks } from '../members/clock-skew.ts'
import { isTab } from '../members/peer-profile.ts'

/**
 * Returns a function that tests whether this peer is responsible for a CID. The trusted peer that is closest to the CID
 * is responsible. Browser tabs are ignored, because they may be asleep or read-only. So are peers with a wrong clock,
 * and peers that lag. If a Raft cluster's leader runs pinswarm, that leader is responsible for every CID.
 */
export async function closestFor (
  { self, consensus, monitor }: Pick<PeerContext, 'self' | 'consensus' | 'monitor'>
): Promise<(cid: CID) => boolean> {
  const { peerset, trust } = consensus
  if (consensus.isInCharge?.() !== undefined) return () => consensus.isInCharge?.() === true
  const wrong = wrongClocks({ self, consensus, monitor })
  return closestAmong(
    self,
    (await peerset.peers()).filter((peer) =>
      !peer.equals(self) && trust.isTrusted(peer) && !isTab(monitor, peer)
      && monitor.latestPing(peer)?.lag === undefined && !wrong.some((each) => each.peer.equals(peer))
    )
  )
}
