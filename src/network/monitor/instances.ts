/**
 * Detects two processes that use one peer identity, as happens with a cloned machine or a copied folder. Each process
 * puts its own instance ID in its pings. After a restart, the old instance ID stops appearing, whereas two running
 * processes keep sending both IDs.
 */
import type { PeerId } from '@libp2p/interface'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { maxPeers } from '../transport/transport.ts'

interface Span {
  readonly first: number
  readonly last: number
  /** The time in ms without a ping after which the instance counts as stopped. */
  readonly silence: number
}

const maxInstances = 4
/**
 * How long two processes must both send pings with the same peer ID before the ID counts as duplicated, in ms. A
 * shorter overlap can be a restart, because pings from a stopped process can arrive seconds late.
 */
const overlap = 15_000
/** Time in ms without a ping after which an instance counts as stopped, unless its ping is valid for longer. */
const minSilence = 300_000

export class Instances {
  readonly #seen = new LruMap<string, { readonly peer: PeerId, readonly spans: LruMap<string, Span> }>(maxPeers)

  record (peer: PeerId, instance: string, now: number, ttl = 0): void {
    const key = peer.toString()
    const { spans } = this.#seen.get(key) ?? { spans: new LruMap<string, Span>(maxInstances) }
    spans.set(instance, { first: spans.get(instance)?.first ?? now, last: now, silence: Math.max(minSilence, ttl) })
    this.#seen.set(key, { peer, spans })
  }

  /** Clears all observations, after the local clock changed or this process was suspended. */
  restart (): void {
    this.#seen.clear()
  }

  /** Returns the peers whose identity is used by two processes. */
  doubled (now: number): readonly PeerId[] {
    return this.#seen.values().filter(({ spans }) => {
      const running = spans.values().filter(({ last, silence }) => now - last < silence)
      return running.some((one, index) =>
        running.slice(index + 1).some((other) =>
          Math.min(one.last, other.last) - Math.max(one.first, other.first) >= overlap
        )
      )
    }).map(({ peer }) => peer)
  }
}
