/** Chooses the servers to which a peer forwards a request. The callers differ only in the order that they need. */
import type { PeerId } from '@libp2p/interface'
import type { PeerContext } from '../components.ts'
import { isTab } from './peer-profile.ts'

export const sortedById = (peers: readonly PeerId[]): readonly PeerId[] =>
  peers.toSorted((one, other) => one.toString() < other.toString() ? -1 : 1)

/**
 * Returns the other trusted servers among `peers`, each once, in the order in which to ask them. The servers that meet
 * the first preference come first, and each further preference breaks ties. Equal servers keep the order of `peers`.
 */
export function rankedServers (
  { self, monitor, consensus: { trust } }: Pick<PeerContext, 'self' | 'monitor' | 'consensus'>,
  peers: readonly PeerId[],
  preferences: ReadonlyArray<(server: PeerId) => boolean>
): readonly PeerId[] {
  return [...new Map(peers.map((peer) => [peer.toString(), peer])).values()]
    .filter((peer) => !peer.equals(self) && trust.isTrusted(peer) && !isTab(monitor, peer))
    .sort((one, other) => preferences.reduce((order, meets) => order || Number(meets(other)) - Number(meets(one)), 0))
}
