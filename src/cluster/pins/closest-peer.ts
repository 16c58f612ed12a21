/**
 * Decides which peer is responsible for a CID, so that only one peer expires its pin. That is the Raft
 * leader, or the trusted peer that is closest to the CID.
 */
import type { PeerId } from '@libp2p/interface'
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
 *
 * In a large cluster, the closest main hub is responsible too. Other members may be dead or have a wrong clock for a long
 * time before that shows.
 */
export async function closestFor (
  { self, consensus, monitor, scale }: Pick<PeerContext, 'self' | 'consensus' | 'monitor' | 'scale'>
): Promise<(cid: CID) => boolean> {
  const { peerset, trust } = consensus
  if (consensus.isInCharge?.() !== undefined) return () => consensus.isInCharge?.() === true
  const wrong = wrongClocks({ self, consensus, monitor })
  const isRival = (peer: PeerId): boolean =>
    !peer.equals(self) && trust.isTrusted(peer) && !isTab(monitor, peer)
    && monitor.latestPing(peer)?.lag === undefined && !wrong.some((each) => each.peer.equals(peer))
  const { mainHubs } = scale
  const groups = [await peerset.peers(), ...mainHubs.some((hub) => hub.equals(self)) ? [mainHubs] : []]
  const tests = groups.map((peers) => closestAmong(self, peers.filter(isRival)))
  return (cid) => tests.some((isClosest) => isClosest(cid))
}
