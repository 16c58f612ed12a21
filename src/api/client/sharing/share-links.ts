/** Share links, and the notes about them that the command line and the dashboard show. */
import { plural } from '../../../base/encoding/counts.ts'
import { percentEncode } from '../../../base/encoding/file-names.ts'
import { isUrl } from '../../../base/input/url.ts'
import { isSiteHost, mayBeSite } from '../../../config/host-names.ts'
import { sitePrefix } from '../../../content/versions/syntax.ts'
import { fileNameQuery, innerPath, publishedName, type Shareable, titleOf } from '../../../features/sharing/titles.ts'
import type { GatewayState } from '../../definitions/gateway.ts'
import type { LinkInfo, NewLink } from '../../definitions/links.ts'
import type { AnnounceInfo, SharingInfo } from '../../definitions/sharing.ts'
import { isLoopbackUrl } from '../url-reach.ts'

/** Returns true if sharing a pin on this peer gives the public a way to get it. */
export const canShare = ({ url, public_network }: SharingInfo): boolean => url !== '' || public_network

export const recordStays =
  'An IPNS record cannot be withdrawn. Until it expires, in about six months, it reveals the last CID that was shared.'

/** The cause and the remedy if no link can be made. */
export const noGateway =
  'links need a gateway that other devices can reach, and none was found. On a server with a current pinswarm, run `pinswarm share --gateway on`. If its gateway is already on, set gateway.url to its address'

/**
 * Returns the public link to a pin, or to a file in it. If the pin is a version of a name, `item.cid` must be the CID
 * of the version's content.
 */
export function shareLink ({ url }: SharingInfo, item: Shareable): string {
  const name = publishedName(item)
  const path = innerPath(item).split('/').map((segment) => segment && `/${percentEncode(segment)}`).join('')
  if (url === '') return `ipfs://${item.cid}${path}`
  return `${url}/${name === undefined ? `ipfs/${item.cid}` : `name/${percentEncode(name)}`}${
    path || fileNameQuery(item)
  }`
}

export interface Site {
  readonly url: string
  /** Whether this machine serves the host. Undefined if its settings are unknown. */
  readonly isServed: boolean | undefined
  /** If it does not, the cause and the remedy, without an initial capital or a final period. */
  readonly problem: string | undefined
}

/** Returns the URL of a site. A gateway with a loopback address is assumed to be behind a proxy for HTTPS. */
function siteUrl (host: string, gateway = ''): string {
  const isDirect = isUrl(gateway) && (!isLoopbackUrl(gateway) || host.endsWith('.localhost'))
  const { protocol, port } = isDirect ? new URL(gateway) : { protocol: 'https:', port: '' }
  return `${protocol}//${host}${port === '' ? '' : `:${port}`}/`
}

function siteProblem (host: string, { url, site_hosts: siteHosts = [] }: SharingInfo): string | undefined {
  if (isSiteHost(host, { url, siteHosts })) return undefined
  return mayBeSite(host, { url, siteHosts })
    ? `this machine does not serve ${host}. Unless another one does, add the host to gateway.site_hosts in service.json${
      url === '' ? ', and run: pinswarm share --gateway on' : ''
    }`
    : `${host} cannot be a site. Use a domain name with a dot, other than that of gateway.url`
}

/** Describes the website of a published name. Returns undefined if the name is not that of a site. */
export function siteOf (name: string, info: SharingInfo | undefined): Site | undefined {
  if (!name.startsWith(sitePrefix)) return undefined
  const host = name.slice(sitePrefix.length)
  const problem = info && siteProblem(host, info)
  return { url: siteUrl(host, info?.url), isServed: info && problem === undefined, problem }
}

/** Returns a message that describes who can reach the gateway once it is on. */
export function gatewayAudience ({ hosts }: GatewayState): string {
  const reachable = hosts.find(({ is_private }) => !is_private) ?? hosts[0]
  const audience = reachable === undefined
    ? 'No other device can reach it now, because this machine has no network address.'
    : reachable.is_private
    ? `Every device in your network can reach it at ${reachable.host}. People on the internet can reach it only if your router forwards its TCP port, which is 8090 by default.`
    : `Anyone on the internet can reach it at ${reachable.host}, unless a firewall blocks its TCP port, which is 8090 by default.`
  return `Links need the gateway, a read-only web server on this machine. ${audience} It does not encrypt connections.`
}

/** Returns a summary of the content that the gateway serves once it is on, and the titles of the shared files. */
export function gatewayContent (state: GatewayState): { readonly summary: string, readonly titles: readonly string[] } {
  const { serves_all, pins, pin_count, link_count } = state
  if (serves_all) return { summary: 'Every file becomes public, because gateway.serve is "all".', titles: [] }
  const links = link_count === 0 ? '' : `It will serve ${plural(link_count, 'existing private link')}. `
  const files = pin_count === 0 ? 'No file becomes public until you share it.' : 'These shared files become public:'
  const others = pin_count > pins.length ? [`and ${plural(pin_count - pins.length, 'other')}`] : []
  return { summary: links + files, titles: [...pins.map(titleOf), ...others] }
}

/** Returns the reasons why content on this peer can be public without being shared. */
export const exposureNotes = ({ serves_all, kubo }: SharingInfo): readonly string[] => [
  ...serves_all ? ['This machine is configured with serve: "all", so it serves every file, shared or not.'] : [],
  ...kubo
    ? ['This machine uses kubo, which publishes everything that it stores on its own network, shared or not.']
    : []
]

/** Returns the problems that keep other IPFS nodes from finding or fetching the pins of a peer that announces them. */
const announceProblems = ({ reachability, advice, error, gateway_omission }: AnnounceInfo): readonly string[] => [
  ...reachability === 'unreachable' ? [`Other IPFS nodes cannot connect to this machine. ${advice}`] : [],
  ...reachability === 'unknown'
    ? [`It is not known whether other IPFS nodes can connect to this machine. ${advice}`]
    : [],
  ...error === '' ? [] : [`Announcing failed and will be retried: ${error}.`],
  ...gateway_omission === undefined ? [] : [gateway_omission]
]

/** Returns the reasons why other IPFS nodes may not get a shared pin by its CID. */
export function networkNotes ({ public_network, announce, partial }: SharingInfo): readonly string[] {
  if (announce !== undefined) return announceProblems(announce)
  return public_network && partial !== true
    ? [
      'This machine does not announce files, so other IPFS nodes cannot find them by CID. Set ipfs_connector.helia.announce to true.'
    ]
    : []
}

export const announceSummary = ({ announced, roots }: AnnounceInfo): string =>
  `Public files on this machine that are announced on the IPFS network: ${announced} of ${roots}.`

const addressNotes = ({ url }: SharingInfo): readonly string[] =>
  isLoopbackUrl(url)
    ? ['The link works only on the computer that runs the server. For others, set gateway.url to the public address.']
    : []

/** Returns the notes that accompany a new public link. */
export const linkNotes = (info: SharingInfo): readonly string[] => [
  ...addressNotes(info),
  ...networkNotes(info),
  ...exposureNotes(info)
]

export const uncheckedNotes = (unchecked: number): readonly string[] =>
  unchecked === 0
    ? []
    : [`This content may also be part of ${plural(unchecked, 'public file')} that could not be read.`]

const machines = (names: readonly string[]): string =>
  names.length > 5 ? plural(names.length, 'machine') : new Intl.ListFormat('en').format(names)

function hiddenNotes ({ paths, isComplete }: NonNullable<NewLink['hidden']>): readonly string[] {
  if (paths.length === 0) {
    return isComplete
      ? []
      : ['Not all of this content could be searched for hidden files such as .env, which the link also opens.']
  }
  return [
    `The link also opens hidden files: ${paths.join(', ')}.`
  ]
}

/** Returns the warnings about a new private link. */
export const privateLinkNotes = (
  info: SharingInfo,
  { kubo, unchecked, unconfirmed, hidden }: NewLink
): readonly string[] => [
  ...hidden === undefined ? [] : hiddenNotes(hidden),
  ...addressNotes(info),
  ...kubo
    ? [
      'This cluster uses kubo. A kubo on the public IPFS network gives any file that it stores to anyone who knows the CID, even after you revoke the link.'
    ]
    : [],
  ...uncheckedNotes(unchecked),
  ...unconfirmed.length === 0 ? [] : [`The link has not reached ${machines(unconfirmed)} yet.`]
]

export const revocationNotes = (unconfirmed: readonly string[]): readonly string[] =>
  unconfirmed.length === 0
    ? []
    : [
      `The revocation has not reached ${
        machines(unconfirmed)
      } yet. Until it does, a gateway there still serves the link.`
    ]

/** Returns the creator of a private link for display, as `<token> on <machine>`, or only the machine. */
export const creatorText = ({ creator }: Pick<LinkInfo, 'creator'>): string =>
  creator === undefined
    ? 'unknown'
    : `${creator.token === undefined ? '' : `${creator.token} on `}${creator.name || creator.id}`

export const unshareNotes = (unconfirmed: readonly string[]): readonly string[] =>
  unconfirmed.length === 0
    ? []
    : [
      `This has not reached ${machines(unconfirmed)} yet. Until it does, a gateway there may still serve the content.`
    ]
