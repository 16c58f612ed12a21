/** Builds the browser join links that `invite` prints. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import type { networkInterfaces } from 'node:os'
import type { Config } from '../../../../src/config/config.ts'
import type { JoinRole } from '../../../../src/join/join-link.ts'
import { encodeJoinFragment } from '../../../../src/join/join-link.ts'
import { isLoopback } from '../../../../src/transport/addresses.ts'
import type { NameResolver } from '../../../../src/transport/dial/dns-addresses.ts'
import { invitationOf, resolvedInvitation } from '../../../apis/invitation.ts'
import { localApi } from '../../../apis/local-api.ts'
import type { ServiceContext } from '../context.ts'
import { urlOf } from '../urls.ts'

export type Interfaces = ReturnType<typeof networkInterfaces>

export interface LinkOptions {
  readonly role: JoinRole
  readonly withSecret: boolean
  /** URL of a separately hosted dashboard. Defaults to the dashboard that this peer serves. */
  readonly url?: string | undefined
}

/** Expands `0.0.0.0` or `::` to this machine's addresses, with loopback last. */
export function expand (address: Multiaddr, interfaces: Interfaces): readonly Multiaddr[] {
  const text = address.toString()
  const unspecified = /^\/(ip4\/0\.0\.0\.0|ip6\/::)\//.exec(text)
  if (unspecified === null) return [address]
  const family = text.startsWith('/ip4') ? 'IPv4' : 'IPv6'
  const own = Object.values(interfaces).flatMap((list) => list ?? []).filter((item) =>
    item.family === family && !item.address.startsWith('fe80')
  )
  return own.toSorted((a, b) => Number(a.internal) - Number(b.internal)).map((item) =>
    multiaddr(text.replace(unspecified[0], `/${family === 'IPv4' ? 'ip4' : 'ip6'}/${item.address}/`))
  )
}

/** Timeout for querying the running peer's addresses, in ms. */
const queryTimeout = 2000

/**
 * Queries the running peer for the addresses that browsers can dial. These include the webrtc-direct address, whose
 * certificate only a running peer knows. Returns undefined if this folder's peer is not running.
 */
export async function runningAddresses (
  { folder, logger }: ServiceContext,
  config: Config,
  self: PeerId
): Promise<readonly Multiaddr[] | undefined> {
  const api = await localApi(folder, config.api)
  if (api === undefined) return undefined
  const [{ ClusterClient }, { nodeTransport }, { parseHosts }] = await Promise.all([
    import('../../../../src/api/client.ts'),
    import('../../../http/client-transport.ts'),
    import('../../ctl/endpoints.ts')
  ])
  try {
    const endpoints = await parseHosts(api.host, api.https)
    const client = new ClusterClient({
      credentials: api.credentials,
      transport: nodeTransport({ endpoints, timeout: queryTimeout, checkCertificate: false })
    })
    const { addresses } = await client.invite({ secret: false })
    return addresses.length > 0 && addresses.every((address) => address.toString().endsWith(`/p2p/${self.toString()}`))
      ? addresses
      : undefined
  } catch (error) {
    logger.forComponent('service').debug('failed to get the addresses of the running peer:', error)
    return undefined
  }
}

/**
 * Derives the addresses that browsers can dial from the configuration, for use when the peer is not running. `resolve`
 * replaces the default DNS resolver.
 */
export async function configuredAddresses (
  config: Config,
  self: PeerId,
  interfaces: Interfaces,
  resolve?: NameResolver
): Promise<readonly Multiaddr[]> {
  const { announceMultiaddress: announced, listenMultiaddress } = config.cluster
  const addresses = announced.length > 0
    ? announced
    : listenMultiaddress.flatMap((address) => expand(address, interfaces))
  return (await resolvedInvitation(
    config,
    self,
    addresses.map((address) => multiaddr(`${address.toString().replace(/\/p2p\/[^/]+$/, '')}/p2p/${self.toString()}`)),
    resolve
  )).addresses
}

/** Returns the dashboard URLs from which a browser can run a peer: those on HTTPS or localhost. */
function dashboards (config: Config, interfaces: Interfaces): readonly string[] {
  const { restapi } = config.api
  if (restapi === undefined) return []
  const isTls = restapi.sslCertFile !== ''
  return restapi.httpListenMultiaddress.filter((address) => address.toString().includes('/tcp/')).flatMap((address) =>
    expand(address, interfaces)
  )
    .filter((address) => isTls || isLoopback(address)).map((address) => `${urlOf(address.toString(), isTls)}/webui/`)
}

export interface JoinLinks {
  /** The links, in order of preference. */
  readonly urls: readonly string[]
  /** A variant of the first link that has fewer addresses, so that its QR code fits in a terminal. */
  readonly short?: string | undefined
  /** True if the links only work on this machine. */
  readonly isLocal: boolean
}

/** Builds the join links. Returns none if there is no browser-dialable address or no dashboard. */
export function joinLinks (
  config: Config,
  self: PeerId,
  addresses: readonly Multiaddr[],
  interfaces: Interfaces,
  { role, withSecret, url }: LinkOptions
): JoinLinks {
  const { secret, ...link } = invitationOf(config, self, addresses)
  if (link.addresses.length === 0) return { urls: [], isLocal: false }
  const withAddresses = (some: readonly Multiaddr[]): string =>
    encodeJoinFragment({ ...link, addresses: some, role, secret: withSecret ? secret : undefined })
  const isDirect = (address: Multiaddr): boolean => address.toString().includes('/webrtc-direct/')
  const few = [link.addresses.find((address) => !isDirect(address)), link.addresses.find(isDirect)].flatMap((address) =>
    address ?? []
  )
  const bases = url === undefined ? dashboards(config, interfaces) : [url.replace(/#.*$/, '')]
  const fragment = withAddresses(link.addresses)
  const [first] = bases
  return {
    urls: bases.map((base) => `${base}#${fragment}`),
    short: first === undefined ? undefined : `${first}#${withAddresses(few)}`,
    isLocal: bases.every((base) => /^https?:\/\/(localhost|127\.|\[::1\])/.test(base))
      || link.addresses.every(isLoopback)
  }
}
