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
 * Returns a function that tests whether this peer is responsible for a CID. If a Raft cluster's leader runs pinswarm,
 * the leader is responsible for every CID. Otherwise, the trusted peer that is closest to the CID is responsible. These
 * peers are not considered:
 * - browser tabs, because they may be asleep or read-only
 * - peers with a wrong clock
 * - peers whose pinset lags behind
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
