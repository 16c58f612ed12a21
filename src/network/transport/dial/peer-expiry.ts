/** Expires peers that have been disconnected for so long that they are no longer worth dialing. */
import type { PeerId } from '@libp2p/interface'

/** How long a peer may be disconnected before it expires, in ms. */
const maxAbsence = 7 * 86_400_000

export class PeerExpiry {
  /** Monotonic clock, in ms. */
  readonly #now: () => number
  /**
   * The time at which each peer was last connected. For a peer that has never connected, the time at which it became
   * known.
   */
  #seen: ReadonlyMap<string, number> = new Map()

  /** `now` returns the time of a monotonic clock, in ms. */
  constructor (now = (): number => performance.now()) {
    this.#now = now
  }

  /**
   * Returns the known peers that have expired. While no peer is connected, none expire, because the local peer is
   * probably the one that is offline.
   */
  expired (known: readonly PeerId[], connected: readonly PeerId[]): ReadonlySet<string> {
    const now = this.#now()
    const names = new Set(connected.map(String))
    const seen = new Map(
      known.map(String).map((name) => [name, names.size === 0 || names.has(name) ? now : this.#seen.get(name) ?? now])
    )
    this.#seen = seen
    return new Set([...seen].flatMap(([name, at]) => now - at > maxAbsence ? [name] : []))
  }
}
