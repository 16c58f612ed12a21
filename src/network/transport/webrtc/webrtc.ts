/**
 * WebRTC transports for Node and browsers. They connect two browser tabs through a relay, or a tab directly to a Node
 * peer. The cluster secret is enforced in membership.ts.
 */
import { webRTC, webRTCDirect } from '@libp2p/webrtc'
import type { Libp2pComponents } from '../libp2p-options.ts'

/** An RTCIceServer, declared here because not every platform's types include it. */
export interface IceServer {
  urls: string | string[]
  username?: string
  credential?: string
}

/** Duplicates a type from `@libp2p/webrtc`, because the package's declarations must not depend on bundled libraries. */
export interface DirectCertificate {
  /** PEM-encoded private key. */
  readonly privateKey: string
  readonly pem: string
  readonly certhash: string
}

export interface WebRtcOptions {
  /** STUN and TURN servers. @default no external servers are contacted */
  readonly iceServers?: readonly IceServer[] | undefined
  /**
   * Certificate of a webrtc-direct listener. Its hash is part of the address.
   * @default a new one is generated on each start
   */
  readonly certificate?: DirectCertificate | undefined
}

/**
 * Returns both WebRTC transports. `/webrtc` connects undialable peers by signaling over a relayed connection. With
 * `/webrtc-direct`, a Node peer listens on UDP and needs neither a domain nor a certificate authority.
 */
export function webRtcTransports (
  { iceServers = [], certificate }: WebRtcOptions = {}
): readonly [webRtc: Libp2pComponents['transports'][number], direct: Libp2pComponents['transports'][number]] {
  const rtcConfiguration = { iceServers: [...iceServers] }
  return [
    webRTC({ rtcConfiguration }),
    webRTCDirect({ rtcConfiguration, ...certificate === undefined ? {} : { certificate } })
  ]
}
