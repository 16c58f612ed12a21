/**
 * Makes the relay server accept bytes only as fast as it forwards them. @libp2p/circuit-relay-v2 queues everything that
 * a sender writes, up to the data limit of the circuit.
 */
import type { Stream } from '@libp2p/interface'
import { needMembers } from '../../private-members.ts'

/** The sender's window is not renewed while more than this many bytes are queued. */
const highMark = 262_144
/**
 * The circuit is reset if more than this many bytes are queued. Only WebRTC can reach this limit, because its streams
 * cannot pause.
 */
const maxQueued = 16_777_216

/**
 * These methods affect only the sender. `pause` would also hold back received bytes, which the library loses if the
 * sender closes the stream in the meantime.
 */
interface Pausable {
  sendPause: () => void
  sendResume: () => void
}

/** The library passes the same `options` object to both methods, and a new one for each circuit. */
interface Internals {
  handleConnect: (hop: { readonly stream: { unwrap: () => Stream } }, options: object) => Promise<void>
  stopHop: (stop: unknown, options: object) => Promise<Stream | undefined>
}

/** Limits the bytes that have arrived on `from`, and that the library has not yet passed to `to`. */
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
    // The library unwraps the source's stream at the moment when it joins the two streams.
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
