/**
 * Estimates from pings how far the clocks of other peers differ from ours.
 *
 * A ping says when it expires, and not when it was sent. It expires two ping intervals after it was sent, and each
 * member may set another interval. The interval follows from the expiries of successive pings.
 */
import type { PeerId } from '@libp2p/interface'
import { LruMap } from '../collections/bounded-map.ts'
import type { Metric } from './metric.ts'

/** The clock of one member. */
export interface PeerClock {
  readonly peer: PeerId
  /** Ms that its clock is ahead of ours; negative where it is behind. */
  readonly ahead: number
}

interface Sample {
  readonly expire: number
  readonly heard: number
}

/** Pings kept of each peer. The one that arrived quickest tells most. */
const samples = 5
const maxPeers = 1024
/** Ms that a ping lives where only one was heard: the default of all peers. */
const usualLife = 30_000
/** Ms after which a peer that is not heard any more tells nothing. */
const longestSilence = 900_000
/** Ms after a start or a jump of our clock in which most others are heard again. */
const settling = 60_000

export class PeerClocks {
  readonly #heard = new LruMap<string, { readonly peer: PeerId, readonly samples: readonly Sample[] }>(maxPeers)
  #since: number

  constructor (now: number) {
    this.#since = now
  }

  /** Forgets what was heard before, because our clock was changed or this process slept. */
  restart (now: number): void {
    this.#heard.clear()
    this.#since = now
  }

  heard ({ peer, expire }: Pick<Metric, 'peer' | 'expire'>, now: number): void {
    const key = peer.toString()
    const before = this.#heard.get(key)?.samples ?? []
    this.#heard.set(key, {
      peer,
      samples: [...before, { expire: Number(expire / 1_000_000n), heard: now }].slice(-samples)
    })
  }

  /** Those heard lately; undefined while it is too early to know. */
  all (now: number): readonly PeerClock[] | undefined {
    const clocks = [...this.#heard.values()].filter(({ samples }) =>
      now - (samples.at(-1)?.heard ?? 0) < longestSilence
    ).map(({ peer, samples }) => ({ peer, ahead: aheadBy(samples) }))
    return clocks.length === 0 && now - this.#since < settling ? undefined : clocks
  }
}

/**
 * Extra pings greet newcomers, so the shortest interval may be too short. A clock that is behind then seems less so.
 */
function aheadBy (heard: readonly Sample[]): number {
  const expiries = heard.map(({ expire }) => expire).toSorted((one, other) => one - other)
  const intervals = expiries.slice(1).map((expire, index) => expire - (expiries[index] ?? expire)).filter((interval) =>
    interval > 0
  )
  const life = intervals.length === 0 ? usualLife : 2 * Math.min(...intervals)
  return Math.max(...heard.map(({ expire, heard }) => expire - heard)) - life
}
