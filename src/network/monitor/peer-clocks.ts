/**
 * Estimates the clock offsets of other peers from their pings. A ping has no send time, only an expiry time, which is
 * two ping intervals later. Because each peer configures its own interval, the interval is inferred by comparing
 * successive pings.
 */
import type { PeerId } from '@libp2p/interface'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { maxPeers } from '../transport/transport.ts'
import type { Metric } from './metric.ts'

/** The clock offset of one peer. */
export interface PeerClock {
  readonly peer: PeerId
  /** How far the peer's clock is ahead of the local one, in ms. Negative if it is behind. */
  readonly ahead: number
}

interface Sample {
  readonly expire: number
  readonly receivedAt: number
}

/** Number of pings kept per peer. The estimate uses the ping with the lowest latency. */
const samples = 5
/**
 * The ping TTL in ms to assume for a peer that has sent only one ping so far. This is the TTL in the default
 * configuration.
 */
const defaultTtl = 30_000
/** Time in ms without a ping after which a peer is ignored. */
const longestSilence = 900_000
/**
 * How long to wait for the first pings after startup or a local clock jump, in ms. Most peers send a ping within this
 * time.
 */
const settling = 60_000

export class PeerClocks {
  readonly #byPeer = new LruMap<string, PeerClock & { readonly samples: readonly Sample[] }>(maxPeers)
  #since: number

  constructor (now: number) {
    this.#since = now
  }

  /** Clears all samples, after the local clock changed or this process was suspended. */
  restart (now: number): void {
    this.#byPeer.clear()
    this.#since = now
  }

  record ({ peer, expire }: Pick<Metric, 'peer' | 'expire'>, now: number): void {
    const key = peer.toString()
    const before = this.#byPeer.get(key)?.samples ?? []
    const pings = [...before, { expire: Number(expire / 1_000_000n), receivedAt: now }].slice(-samples)
    this.#byPeer.set(key, { peer, samples: pings, ahead: aheadBy(pings) })
  }

  /** Returns the offsets of recently seen peers, or undefined if it is too early to know. */
  all (now: number): readonly PeerClock[] | undefined {
    const clocks = this.#byPeer.values().filter(({ samples }) =>
      now - (samples.at(-1)?.receivedAt ?? 0) < longestSilence
    )
      .map(({ peer, ahead }) => ({ peer, ahead }))
    return clocks.length === 0 && now - this.#since < settling ? undefined : clocks
  }
}

/**
 * Estimates how far a peer's clock is ahead, in ms. If the clock is behind, the estimate can be too high. This is
 * because a peer sends extra pings when it makes new connections, so its ping interval looks shorter than it is.
 */
function aheadBy (pings: readonly Sample[]): number {
  const expiries = pings.map(({ expire }) => expire).toSorted((one, other) => one - other)
  const intervals = expiries.slice(1).map((expire, index) => expire - (expiries[index] ?? expire)).filter((interval) =>
    interval > 0
  )
  const ttl = intervals.length === 0 ? defaultTtl : 2 * Math.min(...intervals)
  return Math.max(...pings.map(({ expire, receivedAt }) => expire - receivedAt)) - ttl
}
