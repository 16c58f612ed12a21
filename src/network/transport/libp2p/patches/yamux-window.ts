/**
 * Makes yamux send a window update only once a share of the window is used. By default, @libp2p/yamux sends an update
 * for every frame. Most messages between peers are small, so those updates double the number of frames to encrypt and
 * send.
 */
import type { Connection } from '@libp2p/interface'
import { yamux } from '@libp2p/yamux'
import { StreamState } from '@libp2p/yamux/stream'
import { needMembers } from '../../private-members.ts'
import type { ScheduledMuxer, ScheduledStream } from '../../stream-scheduler.ts'
import { StreamScheduler } from '../../stream-scheduler.ts'
import { defaultStreamLimits } from '../stream-limits.ts'

/**
 * Maximum combined window size of a connection's streams, in bytes. A stream that is read slowly can buffer twice its
 * window size. With larger windows, even a well-behaved peer could therefore exceed the `bytesPerPeer` limit.
 */
const maxGranted = defaultStreamLimits.bytesPerPeer / 8
/**
 * The library grows a window only if it is used up within four round trips, which on a local network is less time than
 * one block takes to process. Shorter round-trip times are therefore rounded up to this one, in ms.
 */
const minRtt = 25
/**
 * The share of a window of the maximum size that is used before an update is sent. The sender cannot use that share
 * again until then, so waiting for one half would halve the rate of a link with a long round-trip time.
 */
const largestStep = 1 / 8

interface Windowed {
  readonly state: StreamState
  readonly recvWindow: number
  readonly recvWindowCapacity: number
  maxStreamWindowSize: number
  getRTT: () => number
  sendWindowUpdate: () => void
}
interface Internals extends ScheduledMuxer {
  readonly streams: readonly Windowed[]
  _newStream: (...args: readonly unknown[]) => Windowed & ScheduledStream
}

/** Private properties of yamux streams that this module uses. */
export const windowMembers = [
  'state',
  'recvWindow',
  'recvWindowCapacity',
  'maxStreamWindowSize',
  'getRTT',
  'sendWindowUpdate'
] as const

/** The monotonic time at which each muxer last received data. */
const receivedAt = new WeakMap<object, number>()

/** Returns the time in ms since a connection last received data, or Infinity if that is unknown. */
export const silenceOf = (connection: Connection): number =>
  performance.now() - (receivedAt.get((connection as { muxer?: object }).muxer ?? connection) ?? -Infinity)

export const muxer = (options: Parameters<typeof yamux>[0]): ReturnType<typeof yamux> => () => {
  const factory = yamux(options)()
  const create = factory.createStreamMuxer.bind(factory)
  factory.createStreamMuxer = (connection) => {
    const created = create(connection)
    needMembers('@libp2p/yamux', created, ['streams', '_newStream'])
    connection.addEventListener('message', () => receivedAt.set(created, performance.now()))
    const inner = created as unknown as Internals
    const newStream = inner._newStream.bind(inner)
    const scheduler = new StreamScheduler(inner, connection)
    inner._newStream = (...args) => {
      const stream = newStream(...args)
      batchWindowUpdates(stream, inner.streams)
      scheduler.add(stream)
      return stream
    }
    return created
  }
  return factory
}

/**
 * Patches a yamux stream to send a window update only when half of its window is used, or `largestStep` of a window that
 * has reached its maximum size. `all` holds all streams of the same connection.
 */
export function batchWindowUpdates (stream: Windowed, all: readonly Windowed[]): Windowed {
  needMembers('@libp2p/yamux', stream, windowMembers)
  const send = stream.sendWindowUpdate.bind(stream)
  const { maxStreamWindowSize: largest, getRTT } = stream
  // With -1, the window does not grow, so a stream that was closed right after it opened sends no update.
  stream.getRTT = () => stream.state === StreamState.Established ? Math.max(minRtt, getRTT()) : -1
  stream.sendWindowUpdate = () => {
    // Skip window updates only on an established stream, because earlier updates carry the flags that open the stream.
    if (stream.state === StreamState.Established) {
      const used = stream.recvWindow - stream.recvWindowCapacity
      if (used < stream.recvWindow * (stream.recvWindow < largest ? 1 / 2 : largestStep)) return
      const granted = all.reduce((sum, { recvWindow }) => sum + recvWindow, 0)
      // The library doubles a stream's window when it is used up quickly. Limit that growth, so that all windows
      // together stay within `maxGranted`.
      stream.maxStreamWindowSize = granted + stream.recvWindow > maxGranted ? stream.recvWindow : largest
    }
    send()
  }
  return stream
}
