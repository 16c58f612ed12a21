/** The join page: an HTTPS listener that serves only the dashboard's files and the cluster's WebSocket, for phones. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import type { Infer } from '../../base/encoding/json-codec.ts'
import { boolean, listOf, object, optional, text } from '../../base/encoding/json-codec.ts'
import type { JoinLink } from './join-link.ts'
import { encodeJoinFragment } from './join-link.ts'

export const joinPageJson = object({
  enabled: boolean,
  sites: listOf(object({
    url: text.about('the URL of the page'),
    address: text.about('the multiaddr of the WebSocket on the same port'),
    is_private: boolean.about('whether only the local network can reach the host')
  })).about('the most promising first; empty if the page is disabled, or if there is a `problem`'),
  problem: optional(text).about('why no other device can open the page'),
  fingerprint: optional(text).about('the SHA-256 fingerprint of the certificate, if the peer generated it')
})
export type JoinPageState = Infer<typeof joinPageJson>
/** One address at which other devices may reach the join page. */
export type JoinSite = JoinPageState['sites'][number]

/** Returns the WebRTC Direct address of the link that is on the same host as the site. */
function directAddress ({ address }: JoinSite, { addresses }: JoinLink): Multiaddr | undefined {
  const host = address.slice(0, address.indexOf('/tcp/'))
  return addresses.find((each) => each.toString().startsWith(`${host}/udp/`))
}

/**
 * Returns a link to the join page. A browser accepts a generated certificate only for the host on which the user did, so
 * the link has that host's WebSocket, and one WebRTC Direct address for when the browser refuses the certificate for it.
 */
export function joinPageLink (site: JoinSite, { fingerprint }: JoinPageState, link: JoinLink): string {
  const direct = directAddress(site, link)
  const addresses = [multiaddr(site.address), ...direct === undefined ? [] : [direct]]
  return `${site.url}#${encodeJoinFragment({ ...link, addresses, isSelfSigned: fingerprint !== undefined })}`
}

const portOf = (address: Multiaddr): string | undefined =>
  address.getComponents().find(({ name }) => name === 'tcp' || name === 'udp')?.value

/**
 * Returns the sentences that name every port of the link from `joinPageLink`. iOS is reported to refuse a WebSocket with
 * a generated certificate even after the user has accepted the page, which leaves only WebRTC Direct.
 */
export function joinPagePorts (site: JoinSite, { fingerprint }: JoinPageState, link: JoinLink): string {
  const direct = directAddress(site, link)
  const page = `Any firewall must let the phone reach TCP port ${portOf(multiaddr(site.address))} (HTTPS)`
  const host = new URL(site.url).hostname
  if (direct !== undefined) return `${page} and UDP port ${portOf(direct)} (WebRTC) of ${host}.`
  return fingerprint === undefined
    ? `${page} of ${host}.`
    : `${page} of ${host}. An iPhone may also need WebRTC, for which this host has no address. Add a webrtc-direct address to cluster.listen_multiaddress, and to cluster.announce_multiaddress if that is set.`
}
