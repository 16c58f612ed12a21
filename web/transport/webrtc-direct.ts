/**
 * Detects browsers that cannot dial `/webrtc-direct`. Version 1 of that transport replaces the ICE credentials in the
 * local SDP offer, which Chrome is starting to reject. `@libp2p/webrtc` 6.0.33 does not implement version 2.
 *
 * In such a browser, a dial fails at once, and libp2p continues with the peer's other addresses.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { isWebRtcDirect } from '../../src/network/transport/addresses.ts'

/** Returns true if the browser has no WebRTC, or rejects an offer with replaced ICE credentials. */
async function rejectsWebRtcDirect (): Promise<boolean> {
  if (typeof RTCPeerConnection === 'undefined') return true
  let connection: RTCPeerConnection | undefined
  try {
    // With this policy and no TURN server, the browser gathers no candidates and sends no packets.
    connection = new RTCPeerConnection({ iceTransportPolicy: 'relay' })
    connection.createDataChannel('')
    const { sdp = '' } = await connection.createOffer()
    const credential = `libp2p+webrtc+v1/${'0'.repeat(32)}`
    await connection.setLocalDescription({
      type: 'offer',
      sdp: sdp.replace(/^(a=ice-(?:ufrag|pwd):).*/gm, `$1${credential}`)
    })
    return false
  } catch (error) {
    return error instanceof Error && error.name === 'InvalidModificationError'
  } finally {
    connection?.close()
  }
}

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

/** Returns true if this page depends on `/webrtc-direct` to reach these addresses, and the browser cannot dial it. */
export const isBlockedByBrowser = async (addresses: readonly Multiaddr[]): Promise<boolean> =>
  dependsOnWebRtcDirect(addresses, globalThis.location.protocol === 'https:') && await rejectsWebRtcDirect()
