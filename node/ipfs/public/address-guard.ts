/**
 * Keeps strangers from directing this peer to hosts on its own machine or local network. Provider records, DHT
 * responses and identify messages can name any address.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { lookup } from 'node:dns/promises'
import { isIPv6 } from 'node:net'
import { LruMap } from '../../../src/collections/bounded-map.ts'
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

const maxTrusted = 10_000

/** Returns true unless the address starts with an IP address that is local or reserved. */
export const mayBePublic = (address: Multiaddr): boolean => !isLocal(address) && !isReserved(address)

export const isPublicIp = (ip: string): boolean =>
  !ip.includes('%') && mayBePublic(multiaddr(`/${isIPv6(ip) ? 'ip6' : 'ip4'}/${ip}`))

/** Returns the host and port with which an address starts. */
const endpointOf = (address: Multiaddr): string => address.toString().split('/').slice(0, 5).join('/')

/** Decides which addresses the libp2p node may dial. */
export class AddressGuard {
  readonly #trusted = new LruMap<string, true>(maxTrusted)

  /** Allows addresses that come from the configuration, from cluster peers or from the origins of a pin. */
  trust (addresses: readonly Multiaddr[]): void {
    for (const address of addresses) this.#trusted.set(endpointOf(address), true)
  }

  async allows (address: Multiaddr): Promise<boolean> {
    if (this.#trusted.get(endpointOf(address)) === true) return true
    if (!isNamed(address)) return mayBePublic(address)
    const [host, ...rest] = address.getComponents()
    const names = rest.map(({ name }) => name)
    // The name may resolve differently when it is dialed. Without TLS, a WebSocket would then send an HTTP request.
    if (names.includes('ws') && !names.includes('tls')) return false
    const found = await lookup(host?.value ?? '', { all: true }).catch(() => [])
    return found.length > 0 && found.every(({ address }) => isPublicIp(address))
  }
}
