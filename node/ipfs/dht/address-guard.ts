/**
 * Keeps strangers from directing this peer to hosts on its own machine or local network. Provider records, DHT
 * responses and identify messages can name any address.
 */
import type { Address, Connection, Libp2p, MultiaddrResolver, Transport } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { lookup } from 'node:dns/promises'
import { isIPv6 } from 'node:net'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import { onAbort, raceSignal } from '../../../src/base/async/signals.ts'
import { replacing } from '../../../src/base/collections/override-methods.ts'
import { hiddenBy, isLocal, isNamed, isRelayed } from '../../../src/network/transport/addresses.ts'
import { isDnsaddr, resolveNames } from '../../../src/network/transport/dial/dns-addresses.ts'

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

/**
 * Returns the DNS names that dialing an address would resolve. This includes an SNI name, because a WebSocket connects
 * to that name if there is one.
 */
const namesIn = (address: Multiaddr): string[] =>
  firstHop(address).getComponents().flatMap(({ name, value = '' }) => /^(?:dns[46]?|sni)$/.test(name) ? [value] : [])

const dialCost = ({ multiaddr: address }: Address): number =>
  isRelayed(address) ? 2 : Math.min(1, namesIn(address).length)

/** Sorts the addresses of a peer for dialing: IP addresses, then names, then relays. */
export const dialOrder = (one: Address, other: Address): -1 | 0 | 1 => {
  const difference = dialCost(one) - dialCost(other)
  return difference === 0 ? 0 : difference < 0 ? -1 : 1
}

/** Dials a node at addresses that end in its peer ID. Resolves `/dnsaddr` names only if the other addresses fail. */
export async function dialNode (
  node: Pick<Libp2p, 'dial'>,
  addresses: Multiaddr[],
  signal: AbortSignal
): Promise<Connection> {
  return await node.dial(addresses, { signal }).catch(async (error: unknown) => {
    const resolved = await resolveNames(addresses.filter(isDnsaddr), undefined, { signal })
    if (resolved.length === 0) throw error
    return await node.dial([...resolved], { signal })
  })
}

/**
 * Limits concurrent DNS lookups to the two that Node.js runs at a time. Further lookups wait here, where they can be
 * cancelled when their dial ends. In Node's own queue, they could not be cancelled.
 */
const lookups = new Semaphore(2)

async function isPublicName (name: string, signal: AbortSignal): Promise<boolean> {
  if (!await lookups.acquire(signal)) return false
  const found = await raceSignal(lookup(name, { all: true }).catch(() => []).finally(() => lookups.release()), signal)
  return found.length > 0 && found.every(({ address }) => isPublicIp(address))
}

/**
 * Restricts the addresses that a libp2p node dials. Install all three hooks, because the check is split between them.
 * libp2p resolves and filters all addresses of a peer before it dials the first, so a DNS query at that stage would
 * also delay dials to IP addresses. Untrusted names are therefore checked later, in the transport.
 */
export interface AddressGuard {
  /** Returns true if the node may try an address. Resolves no names. */
  readonly allows: (address: Multiaddr) => boolean
  /** Treats addresses like configured ones until the signal aborts. */
  readonly trust: (addresses: readonly Multiaddr[], signal: AbortSignal) => void
  /** Resolves only the configured `/dnsaddr` names. Other names are dropped, and `dialNode` resolves them on demand. */
  readonly dnsaddr: MultiaddrResolver
  /** Wraps a transport factory, so that the transport refuses to dial a DNS name that resolves to a private address. */
  readonly checkingNames: <C>(create: (components: C) => Transport) => (components: C) => Transport
}

/** Creates a guard that allows public addresses and the `configured` ones. */
export function addressGuard (configured: readonly Multiaddr[]): AddressGuard {
  const hopsOf = (addresses: readonly Multiaddr[]) => new Set(addresses.map((address) => firstHop(address).toString()))
  const trusted = new Set([hopsOf(configured)])
  const isTrusted = (address: Multiaddr): boolean =>
    trusted.values().some((hops) => hops.has(firstHop(address).toString()))
  return {
    trust: (addresses, signal) => {
      const hops = hopsOf(addresses)
      if (hops.size > 0) trusted.add(hops)
      onAbort(signal, () => void trusted.delete(hops))
    },
    allows: (address) => {
      if (isTrusted(address)) return true
      const has = (protocol: string): boolean => firstHop(address).getComponents().some(({ name }) => name === protocol)
      // Refuse WebSockets to a DNS name without TLS. The name may resolve to a private address after it was checked,
      // and the WebSocket would then send an HTTP request to that address.
      return mayBePublic(address) && !(namesIn(address).length > 0 && has('ws') && !has('tls'))
    },
    dnsaddr: {
      canResolve: isDnsaddr,
      resolve: async (address, { signal }) =>
        isTrusted(address) ? [...await resolveNames([address], undefined, { signal })] : []
    },
    checkingNames: (create) => (components) => {
      const transport = create(components)
      return replacing(transport, {
        dial: async (address, options) => {
          for (const name of isTrusted(address) ? [] : namesIn(address)) {
            if (!await isPublicName(name, options.signal)) throw new Error(`${name} has no public address`)
          }
          return await transport.dial(address, options)
        }
      })
    }
  }
}
