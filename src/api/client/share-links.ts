/** Share links, and the notes about them that the command line and the dashboard show. */
import type { AnnounceInfo, SharingInfo } from '../definitions/sharing.ts'

/** Returns true if sharing a pin on this peer gives the public a way to get it. */
export const canShare = ({ url, public_network }: SharingInfo): boolean => url !== '' || public_network

export const isLoopbackUrl = (url: string): boolean =>
  /^http:\/\/(?:localhost|127(?:\.\d+){3}|0\.0\.0\.0|\[::1?\]):/.test(url)

/** Returns the query that sets the name and type of a download, if `name` looks like a file name. */
export function fileNameQuery (name: string): string {
  const file = name.slice(name.lastIndexOf('/') + 1).toWellFormed()
  return /\.[a-z][a-z\d]{1,4}$/i.test(file) ? `?filename=${encodeURIComponent(file)}` : ''
}

/** Returns the public link to a pin. */
export const shareLink = ({ url }: SharingInfo, cid: string, name: string): string =>
  url === '' ? `ipfs://${cid}` : `${url}/ipfs/${cid}${fileNameQuery(name)}`

/** Names a pin, or a file in it, as the user knows it. */
export function titleOf ({ cid, name, path = '' }: { cid: string, name: string, path?: string }): string {
  const full = [name || cid, path].filter((part) => part !== '').join('/')
  return full
}

/** Returns the reasons why content on this peer can be public without being shared. */
export const exposureNotes = ({ serves_all, kubo }: SharingInfo): readonly string[] => [
  ...serves_all ? ['This peer is configured with serve: "all", so it serves every pin, shared or not.'] : [],
  ...kubo ? ['This peer uses kubo, which publishes everything that it stores on its own network, shared or not.'] : []
]

/** Returns the problems that keep other IPFS nodes from finding or fetching the pins of a peer that announces them. */
const announceProblems = ({ reachability, advice, error }: AnnounceInfo): readonly string[] => [
  ...reachability === 'unreachable' ? [`Other IPFS nodes cannot connect to this peer. ${advice}`] : [],
  ...reachability === 'unknown' ? [`It is not known whether other IPFS nodes can connect to this peer. ${advice}`] : [],
  ...error === '' ? [] : [`Announcing failed and will be retried: ${error}.`]
]

/** Returns the reasons why other IPFS nodes may not get a shared pin by its CID. */
export function networkNotes ({ public_network, announce }: SharingInfo): readonly string[] {
  if (announce !== undefined) return announceProblems(announce)
  return public_network
    ? [
      'This peer does not announce pins, so other IPFS nodes cannot find them by CID. Set ipfs_connector.helia.announce to true.'
    ]
    : []
}

export const announceSummary = ({ announced, roots }: AnnounceInfo): string =>
  `Public pins on this peer that are announced on the IPFS network: ${announced} of ${roots}.`

/** Returns the notes that accompany a new link. */
export const linkNotes = (info: SharingInfo): readonly string[] => [
  ...isLoopbackUrl(info.url)
    ? ['The link works only on the machine of the peer. For others, set gateway.url to the public address.']
    : [],
  ...networkNotes(info),
  ...exposureNotes(info)
]
