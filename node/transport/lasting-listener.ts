/**
 * Keeps the UDP listener of a stopped peer, because of a bug in libdatachannel 0.24. The library frees a stopped
 * listener but often leaves it registered, because `IceUdpMuxListener::mStopped` is not initialized. The next
 * connection to its port then crashes the process.
 *
 * So the listener stays and refuses connections. It is stopped when nothing else keeps the process alive. The price is
 * that a process can listen at one UDP port only once.
 */
import type { Libp2pComponents } from '../../src/transport/libp2p/libp2p.ts'
import { needMembers } from '../../src/transport/private-members.ts'

type TransportFactory = Libp2pComponents['transports'][number]

interface StunServer {
  close: () => Promise<void>
}
/** The private member that holds the UDP listener once it listens. */
export const listenerMembers = ['stunServer'] as const

/** Between two looks at what keeps the process alive, in ms. */
const lookInterval = 50
/** Counted as active while they are open, though they keep no process alive. */
const standardStreams = new Set(['PipeWrap', 'TTYWrap'])

/** Wraps the transport factory of webrtc-direct. */
export const lastingListener = (create: TransportFactory): TransportFactory => (components) => {
  const transport = create(components)
  const createListener = transport.createListener.bind(transport)
  transport.createListener = (options) => {
    const listener = createListener(options)
    needMembers('@libp2p/webrtc', listener, listenerMembers)
    listener.addEventListener('listening', () => {
      stopLast((listener as typeof listener & { readonly stunServer: StunServer }).stunServer)
    }, { once: true })
    return listener
  }
  return transport
}

function stopLast (server: StunServer): void {
  const close = server.close.bind(server)
  server.close = async () => {
    const looking = setInterval(() => {
      if (process.getActiveResourcesInfo().some((kind) => !standardStreams.has(kind))) return
      clearInterval(looking)
      void close()
    }, lookInterval).unref()
  }
}
