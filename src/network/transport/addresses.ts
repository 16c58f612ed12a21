/** Helpers for inspecting and classifying multiaddrs. */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'

const nameKinds: ReadonlySet<string> = new Set(['dns', 'dns4', 'dns6', 'dnsaddr'])

/** Returns the last peer ID in the address, if any. */
export function peerOf (address: Multiaddr): PeerId | undefined {
  const text = address.getComponents().findLast(({ name }) => name === 'p2p')?.value
  return text === undefined ? undefined : peerIdFromString(text)
}

/** Appends `/p2p/<peer>` unless the address already ends in it. */
export const withPeer = (address: Multiaddr, peer: PeerId): Multiaddr =>
  peerOf(address)?.equals(peer) === true ? address : address.encapsulate(`/p2p/${peer.toString()}`)

/** Returns true if the address starts with a DNS name. */
export const isNamed = (address: Multiaddr): boolean => nameKinds.has(address.getComponents()[0]?.name ?? '')

/** Returns true if the address goes through a circuit relay. */
export const isRelayed = (address: Multiaddr): boolean =>
  address.getComponents().some(({ name }) => name === 'p2p-circuit')

/**
 * Returns true for a `/webrtc` address. Peers that cannot accept connections use such an address to connect directly,
 * after signaling through a relay.
 */
export const isWebRtc = (address: Multiaddr): boolean => address.getComponents().some(({ name }) => name === 'webrtc')

/** Returns true for a `/webrtc-direct` address, which belongs to a peer that listens on UDP. */
export const isWebRtcDirect = (address: Multiaddr): boolean =>
  address.getComponents().some(({ name }) => name === 'webrtc-direct')

/** Returns true for any version of QUIC, which does not support private networks. */
export const isQuic = (address: Multiaddr): boolean =>
  address.getComponents().some(({ name }) => name === 'quic' || name === 'quic-v1')

/** Returns the leading IP address as 4 or 16 bytes, or undefined if there is none. */
export function ipOf (address: Multiaddr): Uint8Array | undefined {
  const ip = address.getComponents().find(({ name }) => name !== 'ip6zone')
  if (ip === undefined || (ip.name !== 'ip4' && ip.name !== 'ip6')) return undefined
  // Skip the one-byte protocol code.
  return multiaddr(`/${ip.name}/${ip.value ?? ''}`).bytes.subarray(1)
}

/** Returns true if the first `bits` bits of both IP addresses are equal. */
function samePrefix (one: Uint8Array, other: Uint8Array, bits: number): boolean {
  if (one.byteLength !== other.byteLength) return false
  const whole = Math.floor(bits / 8)
  const rest = 0xff00 >> (bits % 8) & 0xff
  return one.subarray(0, whole).every((byte, index) => byte === other[index])
    && (rest === 0 || ((one[whole] ?? 0) & rest) === ((other[whole] ?? 0) & rest))
}

const mapped = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff)

/** Converts an IPv4-mapped IPv6 address to IPv4. */
const unmapped = (ip: Uint8Array): Uint8Array =>
  ip.byteLength === 16 && samePrefix(ip.subarray(0, 12), mapped, 96) ? ip.subarray(12) : ip

/** Returns true for `localhost` and for IPv4 and IPv6 loopback addresses. */
export function isLoopback (address: Multiaddr): boolean {
  const ip = ipOf(address)
  if (ip === undefined) return address.getComponents()[0]?.value === 'localhost'
  const bytes = unmapped(ip)
  return bytes.byteLength === 4
    ? bytes[0] === 127
    : bytes.subarray(0, 15).every((byte) => byte === 0) && bytes[15] === 1
}

/**
 * Returns true for global unicast addresses as defined by Go's net package. This includes private ranges, and excludes
 * unspecified, loopback, link-local, multicast and broadcast addresses.
 */
function isGlobalUnicast (ip: Uint8Array): boolean {
  const [first = 0, second = 0] = ip
  if (ip.every((byte) => byte === 0)) return false
  if (ip.byteLength === 4) {
    return first !== 127 && (first & 0xf0) !== 0xe0 && !(first === 169 && second === 254)
      && !ip.every((byte) => byte === 255)
  }
  const loopback = ip.subarray(0, 15).every((byte) => byte === 0) && ip[15] === 1
  return !loopback && first !== 0xff && !(first === 0xfe && (second & 0xc0) === 0x80)
}

/**
 * Returns true if the address is worth advertising, for example in the ping metric: a DNS name or a global unicast IP
 * address, including private ranges.
 */
export function isReachable (address: Multiaddr): boolean {
  const ip = ipOf(address)
  return ip === undefined ? isNamed(address) : isGlobalUnicast(unmapped(ip))
}

const privateRanges: ReadonlyArray<readonly [string, number]> = [
  ['/ip4/10.0.0.0', 8],
  ['/ip4/172.16.0.0', 12],
  ['/ip4/192.168.0.0', 16],
  ['/ip4/100.64.0.0', 10],
  ['/ip4/169.254.0.0', 16],
  ['/ip6/fc00::', 7],
  ['/ip6/fe80::', 10]
]

/** Returns true if the address is not routable beyond this machine or its local network. */
export function isLocal (address: Multiaddr): boolean {
  const ip = ipOf(address)
  if (ip === undefined) return isLoopback(address)
  return isLoopback(address) || !isGlobalUnicast(unmapped(ip))
    || privateRanges.some(([range, bits]) => samePrefix(unmapped(ip), ipOf(multiaddr(range)) ?? ip, bits))
}

/**
 * Returns a predicate that is true for addresses that must not be announced. Each entry (from
 * `no_announce_multiaddress`) is an exact address or a range such as `/ip4/10.0.0.0/ipcidr/8`.
 */
export function hiddenBy (entries: readonly Multiaddr[]): (address: Multiaddr) => boolean {
  const exact = new Set<string>()
  const ranges: Array<readonly [Uint8Array, number]> = []
  for (const entry of entries) {
    const bits = entry.getComponents().find(({ name }) => name === 'ipcidr')?.value
    const ip = ipOf(entry)
    if (bits === undefined || ip === undefined) exact.add(entry.toString())
    else ranges.push([ip, Number(bits)])
  }
  return (address) => {
    const ip = ipOf(address)
    return exact.has(withoutPeer(address))
      || (ip !== undefined && ranges.some(([range, bits]) => samePrefix(ip, range, bits)))
  }
}

/** Returns the address as a string without its trailing `/p2p/<peer>`. */
export const withoutPeer = (address: Multiaddr): string => address.toString().replace(/\/p2p\/[^/]+$/, '')

/**
 * Sorts the listen addresses into the order in which they must be bound, and drops QUIC addresses. The order matters
 * because all webrtc-direct listeners on a port share the socket of the first listener. The address `::` goes first,
 * because its socket also accepts IPv4, whereas a socket on `0.0.0.0` would exclude IPv6.
 */
export function listenOrder (listen: readonly Multiaddr[]): readonly Multiaddr[] {
  const usable = listen.filter((address) => !isQuic(address))
  const isFirst = (address: Multiaddr): boolean => isWebRtcDirect(address) && address.toString().startsWith('/ip6/::/')
  const rest = usable.filter((address) => !isFirst(address))
  return [
    ...rest.filter((address) => !isWebRtcDirect(address)),
    ...usable.filter(isFirst),
    ...rest.filter(isWebRtcDirect)
  ]
}
