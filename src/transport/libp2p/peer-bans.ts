/**
 * Points for members that do what no honest one does. Points fade. A member with too many is disconnected and refused
 * for a while, longer each time. Who has the secret can make new identities, so this only stops accidents and single
 * attackers. The limits elsewhere hold without it.
 */
import type { PeerId } from '@libp2p/interface'
import { backoffTime } from '../../async/backoff.ts'
import { TokenBucket } from '../../async/token-bucket.ts'
import { LruMap } from '../../collections/bounded-map.ts'
import type { Logger } from '../../component.ts'
import { peerKey } from '../peer-key.ts'

export interface MisconductComponents {
  readonly log: Logger
  /** Ms on a clock that never goes back. @default performance.now */
  readonly now?: (() => number) | undefined
}

/** Points at which a peer is refused. */
export const misconductLimit = 100
/** Time in which half of the points are forgotten, in ms. */
const halfLife = 60_000
/** How long a peer is refused, doubled each time it happens again, in ms. */
const firstRefusal = 60_000
const longestRefusal = 3_600_000
/** Peers that are remembered; those that were heard of longest ago go first. */
const maxPeers = 4096
/** Lines in the log: of more at a time only the number is told. */
const lines = { perSecond: 1 / 30, atOnce: 10 }

interface Record {
  points: number
  at: number
  refusedUntil: number
  refusals: number
}

export class Misconduct {
  readonly #components: MisconductComponents
  readonly #now: () => number
  readonly #records = new LruMap<string, Record>(maxPeers)
  readonly #lines: TokenBucket
  #untold = 0
  #onRefused: ((peer: PeerId) => void) | undefined

  constructor (components: MisconductComponents) {
    this.#components = components
    this.#now = components.now ?? (() => performance.now())
    this.#lines = new TokenBucket(lines, this.#now)
  }

  /** Peers that are remembered. */
  get size (): number {
    return this.#records.size
  }

  isRefused (peer: PeerId): boolean {
    return (this.#records.get(peerKey(peer))?.refusedUntil ?? -Infinity) > this.#now()
  }

  /** Calls the listener for each peer that is left alone from now on. */
  onRefused (listener: (peer: PeerId) => void): void {
    this.#onRefused = listener
  }

  /** `points`: 100 are too much. */
  report (peer: PeerId, offence: string, points: number): void {
    const now = this.#now()
    const name = peerKey(peer)
    const record = this.#records.get(name) ?? { points: 0, at: now, refusedUntil: -Infinity, refusals: 0 }
    if (record.refusedUntil > now) return
    this.#components.log.debug('%s: %s, %s points', peer, offence, points)
    record.points = record.points * 2 ** ((record.at - now) / halfLife) + points
    record.at = now
    this.#records.set(name, record)
    if (record.points < misconductLimit) return
    const length = backoffTime(++record.refusals, firstRefusal, longestRefusal)
    record.points = 0
    record.refusedUntil = now + length
    this.#tell(peer, offence, length)
    this.#onRefused?.(peer)
  }

  #tell (peer: PeerId, offence: string, length: number): void {
    if (!this.#lines.take(1)) {
      this.#untold++
      return
    }
    this.#components.log.warn(
      '%s misbehaves (%s): disconnected, and refused for %s s%s',
      peer.toString(),
      offence,
      length / 1000,
      this.#untold > 0 ? `; so were ${this.#untold} others that are not in the log` : ''
    )
    this.#untold = 0
  }
}
