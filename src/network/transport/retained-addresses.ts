/**
 * Keeps the addresses that a peer does not announce itself: its DNS names, and the public side of its NAT or container
 * port mapping. They would otherwise be lost, because the identify protocol replaces a peer's stored addresses with the
 * announced ones.
 */
import type { Libp2p, PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { isLocal, isNamed, isRelayed, withoutPeer } from './addresses.ts'

const maxPeers = 1000
/**
 * Maximum number of addresses per peer for each of three kinds: DNS names, public IP addresses and local IP addresses.
 */
const maxPerKind = 8

export class RetainedAddresses {
  readonly #byPeer = new LruMap<string, readonly Multiaddr[]>(maxPeers)

  constructor (node: Pick<Libp2p, 'addEventListener' | 'peerStore'>) {
    node.addEventListener('connection:open', ({ detail: { direction, remotePeer, remoteAddr } }) => {
      // After a successful outbound connection, keep its address and drop the peer's unverified IP addresses, so that
      // stale addresses do not accumulate.
      if (direction === 'outbound' && !isRelayed(remoteAddr)) {
        this.#set(remotePeer, [...this.#of(remotePeer).filter(isNamed), remoteAddr])
      }
    })
    node.addEventListener('peer:update', ({ detail: { peer: { id, addresses } } }) => {
      const stored = new Set(addresses.map(({ multiaddr }) => withoutPeer(multiaddr)))
      const multiaddrs = this.#of(id).filter((address) => !stored.has(withoutPeer(address)))
      // Ignore a failure, because the merge is tried again the next time this peer's record is updated.
      if (multiaddrs.length > 0) node.peerStore.merge(id, { multiaddrs }).catch(() => {})
    })
  }

  /**
   * Adds addresses to keep for a peer. If the peer then has too many addresses, the ones that were added last are
   * dropped.
   */
  add (peer: PeerId, addresses: readonly Multiaddr[]): void {
    this.#set(peer, [...this.#of(peer), ...addresses.filter((address) => !isRelayed(address))])
  }

  delete (peer: PeerId): void {
    this.#byPeer.delete(peer.toString())
  }

  #of (peer: PeerId): readonly Multiaddr[] {
    return this.#byPeer.get(peer.toString()) ?? []
  }

  #set (peer: PeerId, addresses: readonly Multiaddr[]): void {
    const unique = [...new Map(addresses.map((address) => [withoutPeer(address), address])).values()]
    const kinds = Map.groupBy(unique, (address) => isNamed(address) ? 'name' : isLocal(address) ? 'local' : 'public')
    this.#byPeer.set(peer.toString(), [...kinds.values()].flatMap((kind) => kind.slice(0, maxPerKind)))
  }
}
