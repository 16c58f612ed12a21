/** Where content may be had outside the cluster: the IPFS of members, as their pings announce it. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Metric } from '../../monitor/metric.ts'
import type { Monitor } from '../../monitor/monitor.ts'
import { decodePingValue } from '../../monitor/ping-value.ts'
import { peerOf, withPeer } from '../../transport/addresses.ts'

/** Fetches and answers of the Pinning Service API ask often, and checking an address is slow. */
const known = new WeakMap<Metric, readonly Multiaddr[]>()

/** Addresses of the members' IPFS, without this peer's own; each ends in /p2p/<id>. */
export const ipfsSources = (monitor: Pick<Monitor, 'latestValid'>, self: PeerId): readonly Multiaddr[] =>
  monitor.latestValid('ping').flatMap((ping) => ping.peer.equals(self) ? [] : ipfsAddressesIn(ping))

/** What a ping says of its member's IPFS; each ends in /p2p/<id>. None where it cannot be read. */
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
