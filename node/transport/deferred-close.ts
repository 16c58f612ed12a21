/**
 * Works around a use-after-free in node-datachannel 0.33.4, which can abort the process when a browser disconnects.
 *
 * When a connection becomes `disconnected` or `failed`, a native thread closes it and calls its ICE state callback.
 * `close()` frees that callback without waiting for the thread, and `@libp2p/webrtc` calls `close()` in exactly these
 * states. Once the state is `closed`, the thread has finished with the callback.
 */
import { RTCPeerConnection } from 'node-datachannel/polyfill'

/** The time in ms that the native thread gets. A connection that failed during its setup never closes by itself. */
const closeDelay = 5000

const close = Reflect.get(RTCPeerConnection.prototype, 'close')

/**
 * Defers `close()` on connections that a native thread is closing. This changes the prototype, because `@libp2p/webrtc`
 * does not expose a connection until its handshake has succeeded. Calling it again has no effect.
 */
export function deferUnsafeCloses (): void {
  RTCPeerConnection.prototype.close = function () {
    if (['disconnected', 'failed'].includes(this.connectionState)) {
      setTimeout(() => close.call(this), closeDelay).unref()
    } else close.call(this)
  }
}
