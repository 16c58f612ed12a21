/**
 * Notices when two processes use one identity, for instance on a cloned machine or from a copied folder. Each process
 * names itself in its pings. After a restart a peer has a new name, and the old one is not heard again. Of two
 * processes that run, both names go on being heard.
 */
import type { PeerId } from '@libp2p/interface'
import { LruMap } from '../collections/bounded-map.ts'

interface Span {
  readonly first: number
  readonly last: number
}

const maxPeers = 1024
const maxInstances = 4
/** Ms for which both must be heard. Pings of a process that has ended may come seconds late. */
const overlap = 15_000
/** Ms without a ping after which a process counts as ended. */
const silence = 300_000

export class Instances {
  readonly #heard = new LruMap<string, { readonly peer: PeerId, readonly spans: LruMap<string, Span> }>(maxPeers)

  heard (peer: PeerId, instance: string, now: number): void {
    const key = peer.toString()
    const { spans } = this.#heard.get(key) ?? { spans: new LruMap<string, Span>(maxInstances) }
    spans.set(instance, { first: spans.get(instance)?.first ?? now, last: now })
    this.#heard.set(key, { peer, spans })
  }

  /** Forgets what was heard, because our clock was changed or this process slept. */
  restart (): void {
    this.#heard.clear()
  }

  /** Peers whose identity two processes use. */
  doubled (now: number): readonly PeerId[] {
    return [...this.#heard.values()].filter(({ spans }) => {
      const running = [...spans.values()].filter(({ last }) => now - last < silence)
      return running.some((one, index) =>
        running.slice(index + 1).some((other) =>
          Math.min(one.last, other.last) - Math.max(one.first, other.first) >= overlap
        )
      )
    }).map(({ peer }) => peer)
  }
}
