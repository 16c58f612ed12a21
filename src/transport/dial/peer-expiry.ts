/** Who has been away for so long that it need not be looked for any more. */
import type { PeerId } from '@libp2p/interface'

/** In ms. */
const longest = 7 * 86_400_000

export class Absences {
  /** Ms on a clock that never goes back. */
  readonly #now: () => number
  /** When each was near last, or was heard of first. */
  #seen: ReadonlyMap<string, number> = new Map()

  /** @default performance.now */
  constructor (now = (): number => performance.now()) {
    this.#now = now
  }

  /**
   * Those of all known peers who were away so long. A peer that is alone is itself the one that is away, and forgets
   * nobody.
   */
  long (known: readonly PeerId[], near: readonly PeerId[]): ReadonlySet<string> {
    const now = this.#now()
    const names = new Set(near.map(String))
    const seen = new Map(
      known.map(String).map((name) => [name, names.size === 0 || names.has(name) ? now : this.#seen.get(name) ?? now])
    )
    this.#seen = seen
    return new Set([...seen].flatMap(([name, at]) => now - at > longest ? [name] : []))
  }
}
