/** Share links, and the notes about them that the command line and the dashboard show. */
import type { AnnounceInfo, SharingInfo } from '../definitions/sharing.ts'

/** Returns true if sharing a pin on this peer gives the public a way to get it. */
export const canShare = ({ url, public_network }: SharingInfo): boolean => url !== '' || public_network

/** Returns the link to a pin. If its name looks like a file name, the link sets the name and type of the download. */
export function shareLink ({ url }: SharingInfo, cid: string, name: string): string {
  if (url === '') return `ipfs://${cid}`
  const file = name.slice(name.lastIndexOf('/') + 1).toWellFormed()
  const isFileName = /\.[a-z][a-z\d]{1,4}$/i.test(file)
  return `${url}/ipfs/${cid}${isFileName ? `?filename=${encodeURIComponent(file)}` : ''}`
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
  .../^http:\/\/(?:localhost|127(?:\.\d+){3}|\[::1\]):/.test(info.url)
    ? ['The link works only on the machine of the peer. For others, set gateway.url to the public address.']
    : [],
  ...networkNotes(info),
  ...exposureNotes(info)
]
