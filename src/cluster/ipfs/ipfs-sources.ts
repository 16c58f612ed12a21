/** Reads the addresses of other peers' IPFS nodes from their pings, so that content can be fetched from those nodes. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Metric } from '../../network/monitor/metric.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'
import { decodePingValue } from '../../network/monitor/ping-value.ts'
import { peerOf, withPeer } from '../../network/transport/addresses.ts'

/** Caches decoded addresses. Fetches and Pinning Service API responses need them often, and parsing is slow. */
const known = new WeakMap<Metric, readonly Multiaddr[]>()

/** Returns the IPFS addresses of all other peers. Each ends in /p2p/<id>. */
export const ipfsSources = (monitor: Pick<Monitor, 'latestValid'>, self: PeerId): readonly Multiaddr[] =>
  monitor.latestValid('ping').flatMap((ping) => ping.peer.equals(self) ? [] : ipfsAddressesIn(ping))

/** Returns the IPFS addresses in a ping, each ending in /p2p/<id>. Returns an empty list if the ping is malformed. */
export function ipfsAddressesIn (ping: Metric): readonly Multiaddr[] {
  const addresses = known.get(ping) ?? decodeAddresses(ping.value)
  known.set(ping, addresses)
  return addresses
}

function decodeAddresses (ping: string): readonly Multiaddr[] {
  try {
    const { ipfsId, ipfsAddresses } = decodePingValue(ping)
    return ipfsAddresses.flatMap((address) =>
      peerOf(address) !== undefined ? [address] : ipfsId === undefined ? [] : [withPeer(address, ipfsId)]
    )
  } catch {
    return []
  }
}
