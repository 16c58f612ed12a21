/**
 * WebRTC in Node and in browsers: tab to tab through a relay, and tab to a Node peer directly. Membership is proven in
 * membership.ts.
 */
import { webRTC, webRTCDirect } from '@libp2p/webrtc'
import type { Libp2pComponents } from '../libp2p-options.ts'

/** An RTCIceServer, which not every home's types know. */
interface IceServer {
  urls: string | string[]
  username?: string
  credential?: string
}

/** That of `@libp2p/webrtc`, said here once more: declarations of the package must not need what is bundled. */
export interface DirectCertificate {
  /** PEM. */
  readonly privateKey: string
  readonly pem: string
  readonly certhash: string
}

export interface WebRtcOptions {
  /** STUN and TURN servers. @default none: nobody outside is asked */
  readonly iceServers?: readonly IceServer[] | undefined
  /** Of a webrtc-direct listener; its hash is part of the address. @default a new one at each start */
  readonly certificate?: DirectCertificate | undefined
}

/**
 * `/webrtc` connects peers that nobody can dial. They agree on it over a relayed connection. With `/webrtc-direct` a
 * Node peer listens on UDP, and needs neither a domain nor a certificate authority.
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
