/** The join page: an HTTPS listener that serves only the dashboard's files and the cluster's WebSocket, for phones. */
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

/**
 * Returns a link to the join page. A browser accepts a generated certificate only for the host on which the user did, so
 * the link has that host's WebSocket, and one WebRTC Direct address for when the certificate has been renewed.
 */
export function joinPageLink ({ url, address }: JoinSite, { fingerprint }: JoinPageState, link: JoinLink): string {
  const host = address.slice(0, address.indexOf('/tcp/'))
  const direct = link.addresses.find((each) => each.toString().startsWith(`${host}/udp/`))
  const addresses = [multiaddr(address), ...direct === undefined ? [] : [direct]]
  return `${url}#${encodeJoinFragment({ ...link, addresses, isSelfSigned: fingerprint !== undefined })}`
}
