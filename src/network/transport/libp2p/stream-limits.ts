/** Limits the buffered bytes, streams and connections that each remote peer can use on the local peer. */
import type { Connection, PeerId, Stream } from '@libp2p/interface'
import type { StreamLimits } from '../libp2p-options.ts'
import { banThreshold } from './peer-bans.ts'
import { unreadBytes } from './stream.ts'

export interface StreamWatchComponents {
  readonly connections: () => readonly Connection[]
  readonly penalize: (peer: PeerId, offence: string, points: number) => void
  /** Monotonic clock, in ms. @default performance.now */
  readonly now?: (() => number) | undefined
}

export const defaultStreamLimits: StreamLimits = {
  bytesPerPeer: 67_108_864,
  bytes: 268_435_456,
  streamsPerPeer: 2048,
  connectionsPerPeer: 8
}

/** Minimum interval between checks, in ms. It grows above 500 peers, because a check visits each of them. */
const minInterval = 250
const intervalPerPeer = 0.5

interface Usage {
  readonly peer: PeerId
  readonly connections: Connection[]
  bytes: number
  streams: number
}

export class StreamWatch {
  readonly #components: StreamWatchComponents
  readonly #limits: StreamLimits
  readonly #now: () => number
  #checkedAt = -Infinity
  #peers = 0

  constructor (components: StreamWatchComponents, limits: Partial<StreamLimits> = {}) {
    this.#components = components
    this.#limits = { ...defaultStreamLimits, ...limits }
    this.#now = components.now ?? (() => performance.now())
  }

  /**
   * Checks the limits if enough time has passed since the last check. Call this whenever data arrives. No timer is
   * needed, because usage grows only when there is traffic.
   */
  touch (): void {
    const now = this.#now()
    if (now - this.#checkedAt < Math.max(minInterval, this.#peers * intervalPerPeer)) return
    this.#checkedAt = now
    this.check()
  }

  /** Checks all peers and disconnects those that exceed a limit. */
  check (): void {
    const { penalize } = this.#components
    const { bytes, bytesPerPeer, streamsPerPeer, connectionsPerPeer } = this.#limits
    const usages = [...this.#usages().values()].sort((one, other) => other.bytes - one.bytes)
    this.#peers = usages.length
    let all = usages.reduce((sum, usage) => sum + usage.bytes, 0)
    for (const usage of usages) {
      for (const connection of usage.connections.slice(connectionsPerPeer)) {
        connection.abort(new Error('too many connections to one peer'))
      }
      if (usage.connections.length > connectionsPerPeer) penalize(usage.peer, 'too many connections', 5)
      const offence = usage.bytes > bytesPerPeer
        ? `too much data buffered on the peer's streams: ${usage.bytes} bytes`
        : all > bytes
        ? `too much data buffered on all streams (${all} bytes), and this peer has the largest share`
        : usage.streams > streamsPerPeer
        ? `too many streams: ${usage.streams}`
        : undefined
      if (offence === undefined) continue
      all -= usage.bytes
      penalize(usage.peer, offence, banThreshold)
    }
  }

  #usages (): Map<string, Usage> {
    const usages = new Map<string, Usage>()
    for (const connection of this.#components.connections()) {
      const name = connection.remotePeer.toString()
      const usage = usages.get(name) ?? { peer: connection.remotePeer, connections: [], bytes: 0, streams: 0 }
      usages.set(name, usage)
      usage.connections.push(connection)
      for (const stream of connection.streams) {
        usage.bytes += held(stream)
        if (stream.direction === 'inbound') usage.streams++
      }
    }
    return usages
  }
}

const held = (stream: Stream): number => stream.readBufferLength + stream.writeBufferLength + unreadBytes(stream)
