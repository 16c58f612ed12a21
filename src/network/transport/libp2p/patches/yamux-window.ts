/** Adapts how yamux grows and renews the receive windows of streams, and adds the scheduler for sending. */
import type { Connection } from '@libp2p/interface'
import { type FrameHeader, yamux } from '@libp2p/yamux'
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
 * again until then, so the library's share of one half limits the rate of a link with a long round-trip time.
 */
const largestStep = 1 / 8
/** The type of a window update frame. The library does not export it. */
const windowUpdate = 1

interface Windowed {
  readonly state: StreamState
  readonly streamId: number
  readonly paused: boolean
  readonly recvWindow: number
  recvWindowCapacity: number
  readonly maxStreamWindowSize: number
  getRTT: () => number
  sendWindowUpdate: () => void
  readonly sendFrame: (header: FrameHeader) => void
}
interface Internals extends ScheduledMuxer {
  readonly streams: readonly Windowed[]
  _newStream: (...args: readonly unknown[]) => Windowed & ScheduledStream
}

/** Private properties of yamux streams that this module uses. */
export const windowMembers = [
  'state',
  'streamId',
  'paused',
  'recvWindow',
  'recvWindowCapacity',
  'maxStreamWindowSize',
  'getRTT',
  'sendWindowUpdate',
  'sendFrame'
] as const

/** The monotonic time at which each muxer last received data. */
const receivedAt = new WeakMap<object, number>()

/** Returns the time in ms since a connection last received data, or Infinity if it does not use yamux. */
export const silenceOf = (connection: Connection): number =>
  performance.now() - (receivedAt.get((connection as { muxer?: object }).muxer ?? connection) ?? -Infinity)

export const muxer = (options: Parameters<typeof yamux>[0]): ReturnType<typeof yamux> => () => {
  const factory = yamux(options)()
  const create = factory.createStreamMuxer.bind(factory)
  factory.createStreamMuxer = (connection) => {
    const created = create(connection)
    needMembers('@libp2p/yamux', created, ['streams', '_newStream'])
    receivedAt.set(created, performance.now())
    connection.addEventListener('message', () => receivedAt.set(created, performance.now()))
    const inner = created as unknown as Internals
    const newStream = inner._newStream.bind(inner)
    const scheduler = new StreamScheduler(inner, connection)
    inner._newStream = (...args) => {
      const stream = newStream(...args)
      manageWindow(stream, inner.streams)
      scheduler.add(stream)
      return stream
    }
    return created
  }
  return factory
}

/** Patches how a yamux stream grows and renews its window. `all` holds all streams of the same connection. */
export function manageWindow (stream: Windowed, all: readonly Windowed[]): Windowed {
  needMembers('@libp2p/yamux', stream, windowMembers)
  const send = stream.sendWindowUpdate.bind(stream)
  const { maxStreamWindowSize: largest, getRTT } = stream
  // The library asks for the round-trip time just before it decides whether to double the window. -1 prevents that.
  stream.getRTT = () => {
    const granted = all.reduce((sum, { recvWindow }) => sum + recvWindow, 0)
    const mayGrow = stream.state === StreamState.Established && granted + stream.recvWindow <= maxGranted
    return mayGrow ? Math.max(minRtt, getRTT()) : -1
  }
  stream.sendWindowUpdate = () => {
    const { state, paused, streamId, recvWindow, recvWindowCapacity } = stream
    const used = recvWindow - recvWindowCapacity
    // Until a stream is established, the library's updates also carry the flags that open it.
    if (state !== StreamState.Established || paused || recvWindow < largest || used < largest * largestStep) {
      return send()
    }
    stream.recvWindowCapacity = recvWindow
    stream.sendFrame({ type: windowUpdate, flag: 0, streamID: streamId, length: used })
  }
  return stream
}
