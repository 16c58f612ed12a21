/**
 * Keeps strangers from directing this peer to hosts on its own machine or local network. Provider records, DHT
 * responses and identify messages can name any address.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { lookup } from 'node:dns/promises'
import { isIPv6 } from 'node:net'
import { hiddenBy, isLocal, isNamed } from '../../../src/transport/addresses.ts'

/** Ranges that are not local, but reserved or translated to IPv4 addresses that may be. */
const isReserved = hiddenBy([
  '/ip4/0.0.0.0/ipcidr/8',
  '/ip4/192.0.0.0/ipcidr/24',
  '/ip4/198.18.0.0/ipcidr/15',
  '/ip4/240.0.0.0/ipcidr/4',
  '/ip6/::/ipcidr/8',
  '/ip6/2002::/ipcidr/16',
  '/ip6/fec0::/ipcidr/10'
].map((range) => multiaddr(range)))

/** Returns the part of an address to which the node itself connects. */
function firstHop (address: Multiaddr): Multiaddr {
  const components = address.getComponents()
  const end = components.findIndex(({ name }) => name === 'p2p' || name === 'p2p-circuit')
  return end < 0 ? address : multiaddr(components.slice(0, end))
}

/** Returns true if the address starts with a public IP address, or with a name that may resolve to one. */
export const mayBePublic = (address: Multiaddr): boolean =>
  (isNamed(address) || /^\/ip[46]\//.test(address.toString())) && !isLocal(address) && !isReserved(address)

export const isPublicIp = (ip: string): boolean =>
  !ip.includes('%') && mayBePublic(multiaddr(`/${isIPv6(ip) ? 'ip6' : 'ip4'}/${ip}`))

async function isPublicName (name: string): Promise<boolean> {
  const found = await lookup(name, { all: true }).catch(() => [])
  return found.length > 0 && found.every(({ address }) => isPublicIp(address))
}

/** Returns true if the libp2p node may dial an address. */
export type AddressGuard = (address: Multiaddr) => Promise<boolean>

/** Creates a guard that allows public addresses and the `configured` ones. */
export function addressGuard (configured: readonly Multiaddr[]): AddressGuard {
  const trusted = new Set(configured.map((address) => firstHop(address).toString()))
  return async (address) => {
    const hop = firstHop(address)
    if (trusted.has(hop.toString())) return true
    if (!mayBePublic(address)) return false
    const components = hop.getComponents()
    const has = (protocol: string): boolean => components.some(({ name }) => name === protocol)
    // A WebSocket connects to the SNI name if there is one.
    const names = components.flatMap(({ name, value = '' }) => /^(?:dns[46]?|sni)$/.test(name) ? [value] : [])
    // The name may resolve differently when it is dialed. Without TLS, a WebSocket would then send an HTTP request.
    if (names.length > 0 && has('ws') && !has('tls')) return false
    return (await Promise.all(names.map(isPublicName))).every(Boolean)
  }
}
