/**
 * Finds the servers that report the same IPFS node, and so may have only one copy between them. Cloned kubos share an
 * ID too, so this may only lower counts and block removals. The ID is self-reported: the claim of an untrusted peer
 * counts only against that peer.
 */
import type { PeerId } from '@libp2p/interface'
import { isEverywhere, type Pin } from '../../model/pin/pin.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'
import type { PeerContext } from '../components.ts'
import { onlinePeers } from './peer-profile.ts'

/** Returns the ID of a peer's IPFS node, or its own ID if it has reported none. */
export const ipfsNodeOf = (monitor: Pick<Monitor, 'latestPing'>, peer: PeerId): string =>
  (monitor.latestPing(peer)?.ipfsId ?? peer).toString()

/** Returns the holders whose copies outlast those of the `leaving` peers. */
export function outlasting (
  { self, monitor, consensus: { trust } }: Pick<PeerContext, 'self' | 'monitor' | 'consensus'>,
  holders: readonly PeerId[],
  leaving: readonly PeerId[]
): readonly PeerId[] {
  const believed = leaving.filter((peer) => peer.equals(self) || trust.isTrusted(peer))
  const nodes = new Set(believed.map((peer) => ipfsNodeOf(monitor, peer)))
  return holders.filter((peer) => !nodes.has(ipfsNodeOf(monitor, peer)))
}

/** Returns true if a trusted server that uses this peer's IPFS node should store the pin. */
export function isNeededOnNode (
  { self, monitor, consensus: { trust }, identity }: Pick<PeerContext, 'self' | 'monitor' | 'consensus' | 'identity'>,
  pin: Pin
): boolean {
  const node = identity().ipfsId?.toString()
  return (isEverywhere(pin) ? onlinePeers(monitor) : pin.allocations)
    .some((peer) => !peer.equals(self) && ipfsNodeOf(monitor, peer) === node && trust.isTrusted(peer))
}

/** Returns the groups of peers that share a node, each with its trusted peers first. */
export const sharingNodes = <Peer extends { readonly id: string, readonly node?: string | undefined }>(
  peers: readonly Peer[],
  isTrusted: (peer: Peer) => boolean
): ReadonlyArray<readonly Peer[]> =>
  [...Map.groupBy(peers, ({ id, node = id }) => node).values()].filter(({ length }) => length > 1).map((group) =>
    group.toSorted((one, other) => Number(isTrusted(other)) - Number(isTrusted(one)) || (one.id < other.id ? -1 : 1))
  )
