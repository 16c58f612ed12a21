/** Addresses that a browser can dial, for join links. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { isLocal, isLoopback, isRelayed, withoutPeer } from '../transport/addresses.ts'

/** Maximum number of addresses in a link, so that it fits in a QR code. */
const maxAddresses = 8

const has = (address: Multiaddr, ...names: readonly string[]): boolean =>
  address.getComponents().some(({ name }) => names.includes(name))
const isDialable = (address: Multiaddr): boolean =>
  !isRelayed(address) && has(address, 'p2p')
  && (has(address, 'ws', 'wss') || (has(address, 'webrtc-direct') && has(address, 'certhash')))
/** Checks for an unspecified or link-local address, or port 0. */
const isUseless = (address: Multiaddr): boolean =>
  /^\/(ip4\/0\.0\.0\.0|ip6\/::|ip6\/fe80:[^/]*|ip6zone\/[^/]*\/ip6\/[^/]*|ip4\/169\.254\.[^/]*)\//.test(
    address.toString()
  ) || /\/(tcp|udp)\/0(\/|$)/.test(address.toString())
/**
 * Ranks an address by its transport, with lower ranks preferred. Secure WebSocket (0) works from any web page. Plain
 * WebSocket (1) works only from HTTP pages or to localhost. WebRTC Direct (2) works from any web page, but is slower.
 */
const kindOf = (address: Multiaddr): number => has(address, 'wss', 'tls') ? 0 : has(address, 'webrtc-direct') ? 2 : 1

/**
 * Returns the sort order of an address in a join link: 0 for public IPv4, 2 for loopback, and 1 for any other address.
 * Public IPv6 is not preferred, because home networks have many IPv6 addresses, usually behind a firewall.
 */
export const reachRank = (address: Multiaddr): number =>
  isLoopback(address) ? 2 : isLocal(address) || has(address, 'ip6') ? 1 : 0

/**
 * Returns the addresses that a browser can dial, in this order: announced, public IPv4, other networks, loopback.
 */
export function browserAddresses (
  addresses: readonly Multiaddr[],
  announced: readonly Multiaddr[] = []
): readonly Multiaddr[] {
  const known = new Set(announced.map(withoutPeer))
  const rankOf = (address: Multiaddr): number => known.has(withoutPeer(address)) ? 0 : 1 + reachRank(address)
  const unique = new Map(addresses.map((address) => [address.toString(), address]))
  const sorted = [...unique.values()].filter((address) => isDialable(address) && !isUseless(address)).toSorted((a, b) =>
    rankOf(a) - rankOf(b) || kindOf(a) - kindOf(b)
  )
  // Alternate between the transports when picking addresses. Otherwise, on a host with many networks, the addresses of
  // one transport could fill the join link, and a browser might be unable to dial any of them.
  const kinds = [0, 1, 2].map((kind) => sorted.filter((address) => kindOf(address) === kind))
  const chosen = new Set(
    sorted.flatMap((_, index) => kinds.flatMap((same) => same[index] ?? [])).slice(0, maxAddresses)
  )
  return sorted.filter((address) => chosen.has(address))
}
