/** Limits the unfinished handshakes of a webrtc-direct listener. `@libp2p/webrtc` starts one for every STUN request. */
import { raceSignal } from '../../src/base/async/signals.ts'
import { extendListeners, type TransportFactory } from './extend-listeners.ts'

/**
 * The limits on unfinished handshakes. Each one holds a native connection until libp2p's timeout of 10 seconds. Further
 * requests are dropped, and browsers repeat them.
 */
export const maxHandshakes = { total: 128, perHost: 32 } as const

/** The private member of the listener in @libp2p/webrtc. The library has validated the credentials that it passes. */
interface DirectListener {
  incomingConnection: (
    localPort: number,
    serverUfrag: string,
    clientUfrag: string,
    clientPassword: string | undefined,
    host: string,
    port: number,
    signal: AbortSignal
  ) => Promise<void>
}
export const handshakeMembers = ['incomingConnection'] as const

/** Wraps the webrtc-direct transport factory. */
export const limitHandshakes = (create: TransportFactory): TransportFactory =>
  extendListeners(create, handshakeMembers, (listener) => limit(listener as typeof listener & DirectListener))

function limit (listener: DirectListener): void {
  /** The remote host of each unfinished handshake, by the server's username fragment. */
  const hosts = new Map<string, string>()
  const isFull = (host: string): boolean =>
    hosts.size >= maxHandshakes.total
    || hosts.values().filter((each) => each === host).toArray().length >= maxHandshakes.perHost

  const accept = listener.incomingConnection.bind(listener)
  listener.incomingConnection = async (...request) => {
    const [, serverUfrag, , , host, , signal] = request
    if (hosts.has(serverUfrag) || isFull(host)) return
    hosts.set(serverUfrag, host)
    await raceSignal(accept(...request), signal).finally(() => hosts.delete(serverUfrag))
  }
}
