/** The subset of the WebRTC API that pinswarm uses. Declared here because the DOM types are not available in Node. */

/** An RTCDataChannel. */
export interface DataChannel {
  binaryType: string
  readonly readyState: string
  readonly bufferedAmount: number
  bufferedAmountLowThreshold: number
  onopen: (() => void) | null
  onclose: (() => void) | null
  onbufferedamountlow: (() => void) | null
  onmessage: ((event: { readonly data: unknown }) => void) | null
  send: (data: Uint8Array<ArrayBuffer>) => void
  close: () => void
}

interface Description {
  readonly sdp?: string | undefined
}

/** An RTCPeerConnection. */
export interface PeerConnection {
  readonly localDescription: Description | null
  readonly remoteDescription: Description | null
  readonly sctp?: { readonly maxMessageSize: number } | null | undefined
  /**
   * Returns the fingerprint of the dialer's certificate. This method exists only on a webrtc-direct listener, because
   * such a listener can learn the certificate only from the handshake.
   */
  readonly remoteFingerprint?: (() => { readonly value: string }) | undefined
  readonly createDataChannel: (
    label: string,
    options: { readonly negotiated: true, readonly id: number }
  ) => DataChannel
}

/** The largest message that every webrtc-direct implementation accepts, in bytes. */
const smallMessage = 16_384
const largeMessage = 65_536

/** Returns the maximum message size of a connection, in bytes. */
export const messageSize = ({ sctp }: PeerConnection): number =>
  Math.min(sctp?.maxMessageSize ?? smallMessage, largeMessage) || largeMessage
