/**
 * Works around a use-after-free in node-datachannel 0.33.7, which can crash the process when both sides of a connection
 * close it at about the same time.
 *
 * A native thread that handles the remote side's close calls the connection's ICE state callback. `close()` frees that
 * callback without waiting for the thread. The connection state callback is freed only after its last call, so this
 * module reports changes of the ICE state from there, and never registers the unsafe callback.
 */
import { PeerConnection } from 'node-datachannel'

type Listener = (state: string) => void

interface Listeners {
  state?: Listener
  ice?: Listener
}

const native = PeerConnection.prototype as PeerConnection
const listeners = new WeakMap<PeerConnection, Listeners>()

function listenersOf (connection: PeerConnection): Listeners {
  const known = listeners.get(connection)
  if (known !== undefined) return known
  const own: Listeners = {}
  let iceState = connection.iceState()
  native.onStateChange.call(connection, (state: string) => {
    const before = iceState
    iceState = connection.iceState()
    if (iceState !== before) own.ice?.(iceState)
    own.state?.(state)
  })
  listeners.set(connection, own)
  return own
}

const overrides = {
  onStateChange (this: PeerConnection, listener: Listener): void {
    listenersOf(this).state = listener
  },
  onIceStateChange (this: PeerConnection, listener: Listener): void {
    listenersOf(this).ice = listener
  }
}
Object.setPrototypeOf(overrides, native)

/**
 * Applies the workaround to the connections that are created from now on. This replaces the prototype, because its
 * methods are read-only, and `@libp2p/webrtc` creates the connections itself. Calling it again has no effect.
 */
export function replaceIceEvents (): void {
  PeerConnection.prototype = overrides as PeerConnection
}
