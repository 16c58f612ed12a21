/**
 * Assigns penalty points, which decay over time, to misbehaving peers. A peer with too many points is disconnected and
 * banned, and each ban lasts longer than the previous one.
 *
 * Anyone with the secret can create new identities, so bans only stop accidents and individual attackers. The other
 * resource limits do not rely on bans.
 */
import type { PeerId } from '@libp2p/interface'
import { backoffTime } from '../../../base/async/backoff.ts'
import { TokenBucket } from '../../../base/async/token-bucket.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import type { Logger } from '../../../base/component.ts'
import { peerKey } from '../peer-key.ts'

export interface PeerBansComponents {
  readonly log: Logger
  /** Monotonic clock, in ms. @default performance.now */
  readonly now?: (() => number) | undefined
}

/** Number of points at which a peer is banned. */
export const banThreshold = 100
/** Half-life of penalty points, in ms. */
const halfLife = 60_000
/** Duration of the first ban, in ms. It doubles with each further ban. */
const minBan = 60_000
const maxBan = 3_600_000
/** Maximum number of tracked peers. The peers that were penalized least recently are evicted first. */
const maxPeers = 4096
/** Limits how often bans are logged as warnings. Bans beyond this rate are counted instead of logged. */
const lines = { perSecond: 1 / 30, burst: 10 }

interface Record {
  points: number
  at: number
  refusedUntil: number
  refusals: number
}

export class PeerBans {
  readonly #components: PeerBansComponents
  readonly #now: () => number
  readonly #records = new LruMap<string, Record>(maxPeers)
  readonly #lines: TokenBucket
  /** Returns true if the peer is refused regardless of its penalty points. */
  isExcluded: (peer: PeerId) => boolean = () => false
  #suppressed = 0
  #onBanned: ((peer: PeerId) => void) | undefined

  constructor (components: PeerBansComponents) {
    this.#components = components
    this.#now = components.now ?? (() => performance.now())
    this.#lines = new TokenBucket(lines, this.#now)
  }

  /** Number of tracked peers. */
  get size (): number {
    return this.#records.size
  }

  isRefused (peer: PeerId): boolean {
    return this.isExcluded(peer) || (this.#records.get(peerKey(peer))?.refusedUntil ?? -Infinity) > this.#now()
  }

  /** Sets the listener that is called when a peer is banned. */
  onRefused (listener: (peer: PeerId) => void): void {
    this.#onBanned = listener
  }

  /** Adds penalty points to a peer, and bans the peer once it has 100 points. */
  report (peer: PeerId, offence: string, points: number): void {
    const now = this.#now()
    const name = peerKey(peer)
    const record = this.#records.get(name) ?? { points: 0, at: now, refusedUntil: -Infinity, refusals: 0 }
    if (record.refusedUntil > now) return
    this.#components.log.debug('penalized %s for %s: %s points', peer, offence, points)
    record.points = record.points * 2 ** ((record.at - now) / halfLife) + points
    record.at = now
    this.#records.set(name, record)
    if (record.points < banThreshold) return
    const length = backoffTime(++record.refusals, minBan, maxBan)
    record.points = 0
    record.refusedUntil = now + length
    this.#logBan(peer, offence, length)
    this.#onBanned?.(peer)
  }

  #logBan (peer: PeerId, offence: string, length: number): void {
    if (!this.#lines.take(1)) {
      this.#suppressed++
      return
    }
    this.#components.log.warn(
      'banned %s (%s) for %s s%s',
      peer.toString(),
      offence,
      length / 1000,
      this.#suppressed > 0 ? `; ${this.#suppressed} other bans were not logged` : ''
    )
    this.#suppressed = 0
  }
}
