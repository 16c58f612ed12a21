/** Chooses the gateway whose address a tab puts into links. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { canShare } from '../../../src/api/client/sharing/share-links.ts'
import { urlReach } from '../../../src/api/client/url-reach.ts'
import type { SharingInfo } from '../../../src/api/definitions/sharing.ts'
import { isRelayed, isWebRtc } from '../../../src/network/transport/addresses.ts'
import type { Preference } from '../server-finder.ts'

/** The number of servers after which a tab accepts a gateway in a local network, because each one costs a dial. */
const maxCompared = 8

/**
 * Returns the host under which this tab reaches a server directly, or an empty string. If the server's gateway listens
 * on all interfaces, this device can also open links with that host.
 */
export function dialedHost (connections: ReadonlyArray<{ readonly remoteAddr: Multiaddr }>): string {
  const direct = connections.find(({ remoteAddr }) => !isRelayed(remoteAddr) && !isWebRtc(remoteAddr))
  const host = direct?.remoteAddr.getComponents()[0]?.value ?? ''
  return host.includes(':') ? `[${host}]` : host
}

/** Removes a gateway address that works only on the server itself. */
export const forOtherDevices = (info: SharingInfo): SharingInfo =>
  urlReach(info.url) === 'machine' ? { ...info, url: '' } : info

const rankOf = (info: SharingInfo): number =>
  info.url === '' ? Number(canShare(info)) : urlReach(info.url) === 'internet' ? 3 : 2

/** Prefers a gateway on the internet, then one in a local network, and then a server on the public IPFS network. */
export const widestGateway: Preference<SharingInfo> = {
  isBetter: (info, best) => rankOf(info) > rankOf(best),
  isEnough: ({ url }, tried) => url !== '' && (tried >= maxCompared || urlReach(url) === 'internet')
}
