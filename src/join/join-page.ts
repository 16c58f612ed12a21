/** The join page: an HTTPS listener that serves only the dashboard's files and the cluster's WebSocket, for phones. */
import { multiaddr } from '@multiformats/multiaddr'
import type { JoinLink } from './join-link.ts'
import { encodeJoinFragment } from './join-link.ts'

/** One address at which other devices may reach the join page. */
export type JoinSite = {
  /** The URL of the page. */
  readonly url: string,
  /** The multiaddr of the WebSocket on the same host and port. */
  readonly address: string,
  /** Whether only devices on the same network can reach the host. */
  readonly is_private: boolean
}

/** The response of `GET /join-page`. */
export type JoinPageState = {
  readonly enabled: boolean,
  /** The most promising first. Empty if the page is disabled, or if there is a `problem`. */
  readonly sites: readonly JoinSite[],
  /** Why no other device can open the enabled page, and the remedy. */
  readonly problem?: string | undefined,
  /** The SHA-256 fingerprint of the certificate, if it is a generated one that browsers warn about. */
  readonly fingerprint?: string | undefined
}

/**
 * Returns a link to the join page. A browser accepts a generated certificate only for the host on which the user did, so
 * the link has that host's WebSocket, and one WebRTC Direct address for when the certificate has been renewed.
 */
export function joinPageLink ({ url, address }: JoinSite, link: JoinLink): string {
  const host = address.slice(0, address.indexOf('/tcp/'))
  const direct = link.addresses.find((each) => each.toString().startsWith(`${host}/udp/`))
  return `${url}#${
    encodeJoinFragment({ ...link, addresses: [multiaddr(address), ...direct === undefined ? [] : [direct]] })
  }`
}
