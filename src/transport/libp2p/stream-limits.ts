/** Limits what members make us keep: unread and unsent bytes on their streams, streams, and connections. */
import type { Connection, PeerId, Stream } from '@libp2p/interface'
import type { StreamLimits } from '../libp2p-options.ts'
import { misconductLimit } from './peer-bans.ts'
import { unreadBytes } from './stream.ts'

export interface StreamWatchComponents {
  readonly connections: () => readonly Connection[]
  readonly penalize: (peer: PeerId, offence: string, points: number) => void
  /** Ms on a clock that never goes back. @default performance.now */
  readonly now?: (() => number) | undefined
}

export const defaultStreamLimits: StreamLimits = {
  bytesPerPeer: 67_108_864,
  bytes: 268_435_456,
  streamsPerPeer: 2048,
  connectionsPerPeer: 8
}

/** Between two looks, in ms. */
const interval = 250

interface Holding {
  readonly peer: PeerId
  readonly connections: Connection[]
  bytes: number
  streams: number
}

export class StreamWatch {
  readonly #components: StreamWatchComponents
  readonly #limits: StreamLimits
  readonly #now: () => number
  #lookedAt = -Infinity

  constructor (components: StreamWatchComponents, limits: Partial<StreamLimits> = {}) {
    this.#components = components
    this.#limits = { ...defaultStreamLimits, ...limits }
    this.#now = components.now ?? (() => performance.now())
  }

  /** Something came. Looks, if the last look was a while ago. It needs no timer: if nothing comes, nothing grows. */
  touch (): void {
    const now = this.#now()
    if (now - this.#lookedAt < interval) return
    this.#lookedAt = now
    this.look()
  }

  /** One look; who holds too much is disconnected. */
  look (): void {
    const { penalize } = this.#components
    const { bytes, bytesPerPeer, streamsPerPeer, connectionsPerPeer } = this.#limits
    const holdings = [...this.#holdings().values()].sort((one, other) => other.bytes - one.bytes)
    let all = holdings.reduce((sum, holding) => sum + holding.bytes, 0)
    for (const holding of holdings) {
      for (const connection of holding.connections.slice(connectionsPerPeer)) {
        connection.abort(new Error('too many connections of one peer'))
      }
      if (holding.connections.length > connectionsPerPeer) penalize(holding.peer, 'too many connections', 5)
      const offence = holding.bytes > bytesPerPeer
        ? `${holding.bytes} bytes wait on its streams`
        : all > bytes
        ? `most of ${all} bytes that wait on streams`
        : holding.streams > streamsPerPeer
        ? `${holding.streams} streams`
        : undefined
      if (offence === undefined) continue
      all -= holding.bytes
      penalize(holding.peer, offence, misconductLimit)
    }
  }

  #holdings (): Map<string, Holding> {
    const holdings = new Map<string, Holding>()
    for (const connection of this.#components.connections()) {
      const name = connection.remotePeer.toString()
      const holding = holdings.get(name) ?? { peer: connection.remotePeer, connections: [], bytes: 0, streams: 0 }
      holdings.set(name, holding)
      holding.connections.push(connection)
      for (const stream of connection.streams) {
        holding.bytes += held(stream)
        if (stream.direction === 'inbound') holding.streams++
      }
    }
    return holdings
  }
}

const held = (stream: Stream): number => stream.readBufferLength + stream.writeBufferLength + unreadBytes(stream)
