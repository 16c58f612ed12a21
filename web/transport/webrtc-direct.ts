/** Detects that the browser may be the reason why a tab cannot connect over `/webrtc-direct`. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { localAccessCause } from '../../src/api/client/browser/local-network.ts'
import { isWebRtcDirect } from '../../src/network/transport/addresses.ts'
import { WebRtcDirectUnsupportedError } from '../errors.ts'
import { hasResponded } from './direct-dialer.ts'
import { mayDial } from './loopback.ts'

/**
 * Returns true if a page depends on the `/webrtc-direct` addresses of a join link. On an HTTPS page, plain
 * WebSocket does not count. Browsers allow it at most to loopback and private addresses, which most links contain but
 * few devices can reach.
 */
export function dependsOnWebRtcDirect (addresses: readonly Multiaddr[], isHttps: boolean): boolean {
  const usable = ['wss', 'tls', 'dnsaddr', ...isHttps ? [] : ['ws']]
  return addresses.some(isWebRtcDirect)
    && !addresses.some((address) => address.getComponents().some(({ name }) => usable.includes(name)))
}

/**
 * Returns true if the browser does not let a page choose its own ICE credentials, as version 1 of WebRTC Direct does.
 * `@libp2p/webrtc` then dials with version 2, which servers before 0.7.0 ignore.
 */
async function needsVersion2 (): Promise<boolean> {
  const credential = 'libp2p+webrtc+v1/'.padEnd(49, '0')
  let connection: RTCPeerConnection | undefined
  try {
    // With this policy and no TURN server, the browser gathers no candidates and sends no packets.
    connection = new RTCPeerConnection({ iceTransportPolicy: 'relay' })
    connection.createDataChannel('')
    const { sdp = '' } = await connection.createOffer()
    await connection.setLocalDescription({
      type: 'offer',
      sdp: sdp.replaceAll(/^(a=ice-(?:ufrag|pwd):).*/gm, `$1${credential}`)
    })
    return connection.localDescription?.sdp.includes(credential) === false
  } catch (error) {
    return error instanceof Error && error.name === 'InvalidModificationError'
  } finally {
    connection?.close()
  }
}

/** Explains the silence of the addresses in the local network, if the user has denied this page access to it. */
export async function deniedAccess (addresses: readonly Multiaddr[]): Promise<string | undefined> {
  for (const address of addresses.filter((each) => isWebRtcDirect(each) && mayDial(each))) {
    const { name, value = '' } = address.getComponents()[0] ?? {}
    const cause = await localAccessCause(globalThis.origin, `https://${name === 'ip6' ? `[${value}]` : value}`)
    if (cause?.isCertain === true) return `no server of the join link has responded, and ${cause.text}`
  }
  return undefined
}

/**
 * Returns an error if this page depends on `/webrtc-direct` to reach these addresses, and the browser has no WebRTC. It
 * also does if no server has responded, and the browser denies access to the local network or needs version 2. In both
 * cases, a server is as silent as one that is offline.
 */
export async function whyBlocked (addresses: readonly Multiaddr[]): Promise<WebRtcDirectUnsupportedError | undefined> {
  if (!dependsOnWebRtcDirect(addresses, globalThis.location.protocol === 'https:')) return undefined
  if (typeof RTCPeerConnection === 'undefined') return new WebRtcDirectUnsupportedError()
  if (!navigator.onLine || addresses.some(hasResponded)) return undefined
  const denial = await deniedAccess(addresses)
  return denial !== undefined || await needsVersion2() ? new WebRtcDirectUnsupportedError(denial) : undefined
}
