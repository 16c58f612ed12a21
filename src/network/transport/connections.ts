/** Tracks the connected peers and the best connection to each, and trims connections when there are too many. */
import type { Connection, PeerId } from '@libp2p/interface'
import type { Libp2p } from 'libp2p'
import { withTimeout } from '../../base/async/signals.ts'
import type { Clock } from '../../base/component.ts'
import { timeSince } from '../../base/component.ts'
import { ipOf, isWebRtc } from './addresses.ts'

export interface WaterMarks {
  readonly high: number
  readonly low: number
  /** Minimum age at which a connection may be trimmed, in ms. */
  readonly grace: number
}

/**
 * Returns true if the connection uses neither a relay nor WebRTC set up through a relay. WebRTC does not count as
 * direct because it is slower than TCP.
 */
export const isDirect = ({ limits, remoteAddr }: Connection): boolean => limits === undefined && !isWebRtc(remoteAddr)

type Listener = (peer: PeerId) => void

/**
 * Maintains the list of connections from libp2p's events, so that the list is up to date when listeners run. A relayed
 * connection is included only if the peer has no better connection.
 */
export class Connections {
  readonly #byPeer = new Map<string, Set<Connection>>()
  readonly #ids = new Map<string, PeerId>()
  readonly #listeners = { connect: new Set<Listener>(), disconnect: new Set<Listener>() }
  readonly #protected = new Set<string>()
  readonly #clock: Clock
  #peers: readonly PeerId[] | undefined
  marks: WaterMarks

  constructor (node: Pick<Libp2p, 'addEventListener'>, marks: WaterMarks, clock: Clock) {
    this.marks = marks
    this.#clock = clock
    node.addEventListener('connection:open', ({ detail }) => {
      if (detail.limits === undefined) this.#add(detail)
    })
    node.addEventListener('connection:close', ({ detail }) => {
      this.#remove(detail)
    })
  }

  peers (): readonly PeerId[] {
    return this.#peers ??= [...this.#ids.values()]
  }

  /**
   * Returns the newest open connection to the peer, preferring direct ones. Older connections may be dead if the peer
   * has changed networks.
   */
  to (peer: PeerId): Connection | undefined {
    const open = [...this.#byPeer.get(peer.toString()) ?? []].filter(({ status }) => status === 'open')
    return open.findLast(isDirect) ?? open.findLast(({ limits }) => limits === undefined) ?? open.at(-1)
  }

  /** Marks a relayed connection as usable. Call this when no better connection to the peer was found. */
  useRelayed (connection: Connection): void {
    this.#add(connection)
  }

  protect (peer: PeerId): void {
    this.#protected.add(peer.toString())
  }

  isProtected (peer: PeerId): boolean {
    return this.#protected.has(peer.toString())
  }

  listen (event: 'connect' | 'disconnect', listener: Listener): () => void {
    this.#listeners[event].add(listener)
    return () => {
      this.#listeners[event].delete(listener)
    }
  }

  #add (connection: Connection): void {
    if (connection.status !== 'open') return
    const name = connection.remotePeer.toString()
    const connections = this.#byPeer.get(name)
    if (connections !== undefined) {
      connections.add(connection)
      return
    }
    this.#byPeer.set(name, new Set([connection]))
    this.#ids.set(name, connection.remotePeer)
    this.#emit('connect', connection.remotePeer)
    this.#trim()
  }

  #remove (connection: Connection): void {
    const name = connection.remotePeer.toString()
    const connections = this.#byPeer.get(name)
    if (connections?.delete(connection) !== true || connections.size > 0) return
    this.#byPeer.delete(name)
    this.#ids.delete(name)
    this.#emit('disconnect', connection.remotePeer)
  }

  #emit (event: 'connect' | 'disconnect', peer: PeerId): void {
    this.#peers = undefined
    for (const listener of this.#listeners[event]) listener(peer)
  }

  /**
   * Closes connections when their number exceeds the high watermark, until it reaches the low watermark. Protected
   * peers and recent connections are skipped. Trimming starts with the oldest connections of the hosts that have the
   * most connections.
   */
  #trim (): void {
    const all = [...this.#byPeer.values()].flatMap((connections) => [...connections])
    if (all.length <= this.marks.high) return
    const hosts = Map.groupBy(all, ({ remoteAddr }) => hostOf(remoteAddr))
    const perHost = ({ remoteAddr }: Connection): number => hosts.get(hostOf(remoteAddr))?.length ?? 0
    const candidates = all
      .filter(({ remotePeer, timeline }) =>
        !this.isProtected(remotePeer) && timeSince(this.#clock, timeline.open) >= this.marks.grace
      )
      .toSorted((one, other) => perHost(other) - perHost(one) || one.timeline.open - other.timeline.open)
    for (const connection of candidates.slice(0, all.length - this.marks.low)) {
      void withTimeout(this.#clock, 1000, {}, async (options) => {
        await connection.close(options)
      }).catch((error: unknown) => {
        connection.abort(error as Error)
      })
    }
  }
}

const hostOf = (address: Connection['remoteAddr']): string => ipOf(address)?.join('.') ?? ''
