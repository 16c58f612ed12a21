/**
 * Keeps the UDP socket of a stopped webrtc-direct listener open to work around a bug in libdatachannel 0.24. The
 * library frees a stopped listener but often leaves it registered, because `IceUdpMuxListener::mStopped` is not
 * initialized. The port then stays bound, and the next connection to it crashes the process.
 *
 * The socket therefore stays open, refusing connections, until nothing else keeps the process alive. The next listener
 * on its port takes it over.
 */
import { isPortInUse } from '../system/port-in-use.ts'
import { extendListeners, type TransportFactory } from './extend-listeners.ts'

interface StunServer {
  readonly close: () => Promise<void>
  readonly address: () => { readonly address: string, readonly port: number }
}
/** An entry of the library's process-wide list of sockets. The library finds entries by port. */
interface MuxServer {
  readonly peerId: unknown
  readonly owner: DirectListener
  port: number
  readonly isIPv4: boolean
  readonly isIPv6: boolean
  readonly server: Promise<StunServer>
}
/** The private members of the listener in @libp2p/webrtc. */
interface DirectListener {
  readonly components: { readonly peerId: unknown }
  startUDPMuxServer: (this: DirectListener, host: string, port: number, family: 4 | 6) => MuxServer
}
export const listenerMembers = ['components', 'startUDPMuxServer'] as const

interface Socket {
  /** The listener that receives the socket's connections. */
  listener: DirectListener
  readonly server: Promise<StunServer>
}

/** Sockets whose listener has stopped, by port. */
const idle = new Map<number, { readonly socket: Socket, readonly host: string, readonly timer: NodeJS.Timeout }>()
/** The ports that this process has bound. The addon may keep one after closing it, and can then use it again. */
const bound = new Set<number>()
let holds = 0

/** Interval between checks for resources that keep the process alive, in ms. */
const pollInterval = 50
/** Consecutive checks that must find no resource, so that short work in the thread pool is not taken for the end. */
const quietPolls = 5
/** Resource types that Node reports as active while open, although they do not keep the process alive. */
const standardStreams = new Set(['PipeWrap', 'TTYWrap'])

/**
 * Keeps idle sockets open while `work` runs. Node does not report work in its thread pool, such as closing a database,
 * so a process that is creating, starting or stopping a peer can look finished.
 */
export async function keepingSockets<T> (work: () => Promise<T>): Promise<T> {
  holds++
  try {
    return await work()
  } finally {
    holds--
  }
}

/** Wraps the webrtc-direct transport factory so that its UDP sockets outlive their listeners. */
export const lastingListener = (create: TransportFactory): TransportFactory =>
  extendListeners(create, listenerMembers, (listener) => reuseSockets(listener as typeof listener & DirectListener))

function reuseSockets (listener: DirectListener): void {
  const start = listener.startUDPMuxServer
  listener.startUDPMuxServer = (host, port, family) => {
    const socket = takeOver(listener, host, port) ?? open(listener, async (self) => {
      // Test the port first, because the addon reports a failure only with log lines on stdout.
      if (!bound.has(port) && await isPortInUse({ host, port, isUdp: true })) throw new Error('the UDP port is in use')
      const server = await start.call(self, host, port, family).server
      bound.add(server.address().port)
      return server
    })
    const mux: MuxServer = {
      peerId: listener.components.peerId,
      owner: listener,
      port,
      isIPv4: family === 4,
      isIPv6: family === 6,
      server: socket.server.then(
        (server) => ({ address: server.address, close: async () => release(socket, server) }),
        (cause: unknown) => {
          // The library removes only its own entries if their socket fails. Hide this one, so that a retry can succeed.
          mux.port = -1
          throw cause
        }
      )
    }
    return mux
  }
}

/**
 * Opens a socket. The library passes the socket's connections to the object that opened it, so that object is a proxy
 * for whichever listener currently uses the socket.
 */
function open (listener: DirectListener, start: (self: DirectListener) => Promise<StunServer>): Socket {
  const current = { listener }
  const self = new Proxy({} as DirectListener, { get: (_, name): unknown => Reflect.get(current.listener, name) })
  return Object.assign(current, { server: start(self) })
}

function takeOver (listener: DirectListener, host: string, port: number): Socket | undefined {
  const found = idle.get(port)
  if (found === undefined) return undefined
  if (found.host !== host) {
    throw new Error(
      `UDP port ${port} stays bound to ${found.host} until this process exits. Use that address or another port`
    )
  }
  clearInterval(found.timer)
  idle.delete(port)
  found.socket.listener = listener
  return found.socket
}

function release (socket: Socket, server: StunServer): void {
  const { address: host, port } = server.address()
  if (idle.has(port)) return
  let quiet = 0
  const timer = setInterval(() => {
    const isBusy = holds > 0 || process.getActiveResourcesInfo().some((kind) => !standardStreams.has(kind))
    quiet = isBusy ? 0 : quiet + 1
    if (quiet < quietPolls) return
    clearInterval(timer)
    idle.delete(port)
    void server.close()
  }, pollInterval).unref()
  idle.set(port, { socket, host, timer })
}
