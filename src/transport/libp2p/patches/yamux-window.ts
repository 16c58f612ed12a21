/**
 * Yamux as Go's speaks it: the receiver announces room once half of the window is used. The library answers every frame
 * with a window update. Most messages between members are small, so that doubled the number of frames to send and
 * encrypt.
 */
import { yamux } from '@libp2p/yamux'
import { StreamState } from '@libp2p/yamux/stream'
import { needMembers } from '../../private-members.ts'
import type { ScheduledMuxer, ScheduledStream } from '../../stream-scheduler.ts'
import { StreamScheduler } from '../../stream-scheduler.ts'
import { defaultStreamLimits } from '../stream-limits.ts'

/**
 * Bytes to which the windows of one connection grow together. A slow reader holds twice its window, so the remote could
 * otherwise pass the limit of a peer with what it was granted.
 */
const mostGranted = defaultStreamLimits.bytesPerPeer / 8

interface Windowed {
  readonly state: StreamState
  readonly recvWindow: number
  readonly recvWindowCapacity: number
  maxStreamWindowSize: number
  sendWindowUpdate: () => void
}
interface Internals extends ScheduledMuxer {
  readonly streams: readonly Windowed[]
  _newStream: (...args: readonly unknown[]) => Windowed & ScheduledStream
}

/** Of its streams, which keep them to themselves. */
export const windowMembers = [
  'state',
  'recvWindow',
  'recvWindowCapacity',
  'maxStreamWindowSize',
  'sendWindowUpdate'
] as const

export const muxer = (options: Parameters<typeof yamux>[0]): ReturnType<typeof yamux> => () => {
  const factory = yamux(options)()
  const create = factory.createStreamMuxer.bind(factory)
  factory.createStreamMuxer = (connection) => {
    const created = create(connection)
    needMembers('@libp2p/yamux', created, ['streams', '_newStream'])
    const inner = created as unknown as Internals
    const newStream = inner._newStream.bind(inner)
    const scheduler = new StreamScheduler(inner, connection)
    inner._newStream = (...args) => {
      const stream = newStream(...args)
      sparing(stream, inner.streams)
      scheduler.add(stream)
      return stream
    }
    return created
  }
  return factory
}

/** The same stream, which now tells of room as seldom as Go's. `all` are those of its connection. */
export function sparing (stream: Windowed, all: readonly Windowed[]): Windowed {
  needMembers('@libp2p/yamux', stream, windowMembers)
  const send = stream.sendWindowUpdate.bind(stream)
  const largest = stream.maxStreamWindowSize
  stream.sendWindowUpdate = () => {
    // Before it is established, an update carries what opens it.
    if (stream.state === StreamState.Established) {
      if (stream.recvWindowCapacity > stream.recvWindow / 2) return
      const granted = all.reduce((sum, { recvWindow }) => sum + recvWindow, 0)
      // The library doubles a window that is used up quickly.
      stream.maxStreamWindowSize = granted + stream.recvWindow > mostGranted ? stream.recvWindow : largest
    }
    send()
  }
  return stream
}
