/** Builds the browser join links that `invite` prints. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { urlReach } from '../../../../src/api/client/url-reach.ts'
import type { CreatedInvitation } from '../../../../src/api/definitions/invitations.ts'
import type { Config } from '../../../../src/config/config.ts'
import type { JoinRole } from '../../../../src/network/join/join-link.ts'
import { decodeJoinLink, encodeJoinFragment } from '../../../../src/network/join/join-link.ts'
import type { JoinPageState } from '../../../../src/network/join/join-page.ts'
import { joinPageLink, joinPagePorts } from '../../../../src/network/join/join-page.ts'
import { isLoopback } from '../../../../src/network/transport/addresses.ts'
import type { NameResolver } from '../../../../src/network/transport/dial/dns-addresses.ts'
import type { Interfaces } from '../../../apis/invitation.ts'
import { expand, invitationOf, resolvedInvitation } from '../../../apis/invitation.ts'
import { urlOf } from '../urls.ts'

export interface LinkOptions {
  readonly role: JoinRole
  readonly withSecret: boolean
  /** An invitation that the peer has issued. Links contain its key, which is an alternative to the cluster secret. */
  readonly issued?: CreatedInvitation | undefined
  /** URL of a separately hosted dashboard. Defaults to the dashboard that this peer serves. */
  readonly url?: string | undefined
  /** The join page of the running peer. Its links are preferred, unless `url` is set. */
  readonly joinPage?: JoinPageState | undefined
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
  /** True if the page is on another host, but the links have only loopback addresses. @default false */
  readonly lacksAddress?: boolean
  /** Set if the links open a page with a generated certificate. */
  readonly fingerprint?: string | undefined
  /** Names the ports that the first link needs, if it opens the join page. */
  readonly ports?: string | undefined
}

/** Builds the join links. Returns none if there is no browser-dialable address or no dashboard. */
export function joinLinks (
  config: Config,
  self: PeerId,
  addresses: readonly Multiaddr[],
  interfaces: Interfaces,
  { role, withSecret, issued, url, joinPage }: LinkOptions
): JoinLinks {
  const { secret, ...link } = invitationOf(config, self, addresses)
  const invitation = decodeJoinLink(issued?.fragment ?? '')?.invitation
  const invited = { ...link, role, invitation, secret: withSecret ? secret : undefined }
  const best = joinPage?.sites[0]
  if (url === undefined && joinPage !== undefined && best !== undefined) {
    const urls = joinPage.sites.map((site) => joinPageLink(site, joinPage, invited))
    const ports = joinPagePorts(best, joinPage, invited)
    return { urls, short: urls[0], isLocal: false, fingerprint: joinPage.fingerprint, ports }
  }
  if (link.addresses.length === 0) return { urls: [], isLocal: false }
  const withAddresses = (some: readonly Multiaddr[]): string => encodeJoinFragment({ ...invited, addresses: some })
  const isDirect = (address: Multiaddr): boolean => address.toString().includes('/webrtc-direct/')
  const few = [link.addresses.find((address) => !isDirect(address)), link.addresses.find(isDirect)].flatMap((address) =>
    address ?? []
  )
  const bases = url === undefined ? dashboards(config, interfaces) : [url.replace(/#.*$/, '')]
  const fragment = withAddresses(link.addresses)
  const [first] = bases
  const [isLocalPage, isLocalServer] = [
    bases.every((base) => urlReach(base) === 'machine'),
    link.addresses.every(isLoopback)
  ]
  return {
    urls: bases.map((base) => `${base}#${fragment}`),
    short: first === undefined ? undefined : `${first}#${withAddresses(few)}`,
    isLocal: isLocalPage || isLocalServer,
    lacksAddress: url !== undefined && !isLocalPage && isLocalServer
  }
}
