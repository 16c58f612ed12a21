/**
 * Keeps the UDP listener of a stopped peer open to work around a bug in libdatachannel 0.24. The library frees a
 * stopped listener but often leaves it registered, because `IceUdpMuxListener::mStopped` is not initialized. The next
 * connection to its port then crashes the process.
 *
 * The listener therefore stays open, refusing connections, until nothing else keeps the process alive. As a result, a
 * process can listen on a given UDP port only once.
 */
import type { Libp2pComponents } from '../../src/transport/libp2p/libp2p.ts'
import { needMembers } from '../../src/transport/private-members.ts'

type TransportFactory = Libp2pComponents['transports'][number]

interface StunServer {
  close: () => Promise<void>
}
/** The private property in which @libp2p/webrtc stores the UDP listener once it is listening. */
export const listenerMembers = ['stunServer'] as const

/** Interval between checks for resources that keep the process alive, in ms. */
const pollInterval = 50
/** Resource types that Node reports as active while open, although they do not keep the process alive. */
const standardStreams = new Set(['PipeWrap', 'TTYWrap'])

/** Wraps the webrtc-direct transport factory so that closing its UDP listener is deferred. */
export const lastingListener = (create: TransportFactory): TransportFactory => (components) => {
  const transport = create(components)
  const createListener = transport.createListener.bind(transport)
  transport.createListener = (options) => {
    const listener = createListener(options)
    needMembers('@libp2p/webrtc', listener, listenerMembers)
    listener.addEventListener('listening', () => {
      deferClose((listener as typeof listener & { readonly stunServer: StunServer }).stunServer)
    }, { once: true })
    return listener
  }
  return transport
}

function deferClose (server: StunServer): void {
  const close = server.close.bind(server)
  server.close = async () => {
    const timer = setInterval(() => {
      if (process.getActiveResourcesInfo().some((kind) => !standardStreams.has(kind))) return
      clearInterval(timer)
      void close()
    }, pollInterval).unref()
  }
}
