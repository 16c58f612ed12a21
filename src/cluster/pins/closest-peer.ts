/** Who acts where one must. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { closestAmong } from '../../pin/distance.ts'
import type { PeerContext } from '../components.ts'

/**
 * Whether this peer is the closest to a CID among the trusted members, leaving some out. Light peers do not count: one
 * that sleeps or only reads would leave the work undone. A Raft leader of ours is in charge of every CID.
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
