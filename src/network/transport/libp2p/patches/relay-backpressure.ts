/**
 * Makes the relay server accept bytes only as fast as it forwards them. @libp2p/circuit-relay-v2 queues everything that
 * a sender writes, up to the data limit of the circuit.
 */
import type { Stream } from '@libp2p/interface'
import { needMembers } from '../../private-members.ts'

/** The queue size in bytes above which the sender is paused, by not renewing its flow control window. */
const highMark = 262_144
/**
 * The circuit is reset if more than this many bytes are queued. Only WebRTC can reach this limit, because its streams
 * cannot pause.
 */
const maxQueued = 16_777_216

/**
 * The stream methods that pause and resume only the remote sender. The public `pause` method is unsuitable: it also
 * holds back bytes that have already arrived, and libp2p loses those if the sender closes the stream in the meantime.
 */
interface Pausable {
  sendPause: () => void
  sendResume: () => void
}

/**
 * The internal methods of the relay server that are patched. The server passes the same `options` object to both, and
 * creates a new one for each circuit, so that object identifies the circuit.
 */
interface Internals {
  handleConnect: (hop: { readonly stream: { unwrap: () => Stream } }, options: object) => Promise<void>
  stopHop: (stop: unknown, options: object) => Promise<Stream | undefined>
}

/** Applies backpressure to `from` when too many of its bytes are waiting to be forwarded to `to`. */
function limitQueue (from: Stream, to: Stream): void {
  needMembers('libp2p', from, ['sendPause', 'sendResume'])
  const sender = from as Stream & Pausable
  let queued = 0
  from.addEventListener('message', ({ data }) => {
    queued += data.byteLength
    if (queued > maxQueued) from.abort(new Error('the receiver of a relayed connection is too slow'))
    else if (queued > highMark) sender.sendPause()
  })
  const send = to.send.bind(to)
  to.send = (data) => {
    const wasPaused = queued > highMark
    queued -= data.byteLength
    if (wasPaused && queued <= highMark && from.status === 'open') sender.sendResume()
    return send(data)
  }
}

/** Patches a relay server, and returns it. */
export function withBackpressure<Server extends object> (server: Server): Server {
  needMembers('@libp2p/circuit-relay-v2', server, ['handleConnect', 'stopHop'])
  const inner = server as Internals
  const [handleConnect, stopHop] = [inner.handleConnect.bind(inner), inner.stopHop.bind(inner)]
  const destinations = new WeakMap<object, Stream | undefined>()
  inner.stopHop = async (stop, options) => {
    const destination = await stopHop(stop, options)
    destinations.set(options, destination)
    return destination
  }
  inner.handleConnect = async (hop, options) => {
    // Install the limits in `unwrap`, which the relay server calls just when it joins the two streams.
    const unwrap = (): Stream => {
      const [source, destination] = [hop.stream.unwrap(), destinations.get(options)]
      if (destination !== undefined) {
        limitQueue(source, destination)
        limitQueue(destination, source)
      }
      return source
    }
    await handleConnect({ ...hop, stream: { ...hop.stream, unwrap } }, options)
  }
  return server
}
