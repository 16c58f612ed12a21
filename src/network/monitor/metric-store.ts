/** Stores the recent metrics of every peer, with limits so that no peer can exhaust memory. */
import type { PeerId } from '@libp2p/interface'
import { compareBytes } from '../../base/encoding/bytes.ts'
import type { Metric } from './metric.ts'

/** Limits on the metrics that are stored for other peers. */
export interface MetricLimits {
  /** Metrics kept per name and peer. @default 25 */
  readonly window: number
  /** Peers whose metrics are kept. @default 4096 */
  readonly peers: number
  /** Different metric names per peer. @default 128 */
  readonly namesPerPeer: number
  /**
   * Maximum number of metric names across all peers. Once this limit is reached, a peer that already has eight names
   * cannot add more.
   * @default 16_384
   */
  readonly names: number
  /** Maximum length of a name, in UTF-16 code units. @default 256 */
  readonly nameLength: number
  /** Maximum length of a value, in UTF-16 code units. @default 16_384 */
  readonly valueLength: number
  /**
   * Maximum total length of one peer's names and values, in UTF-16 code units. Older values are evicted first.
   * @default 131_072
   */
  readonly lengthPerPeer: number
  /** Maximum total length of the names and values of all peers, in UTF-16 code units. @default 16_777_216 */
  readonly length: number
}

const defaultMetricLimits: MetricLimits = {
  window: 25,
  peers: 4096,
  namesPerPeer: 128,
  names: 16_384,
  nameLength: 256,
  valueLength: 16_384,
  lengthPerPeer: 131_072,
  length: 16_777_216
}

/** Number of metric names that a peer may always have, even when the `names` limit for all peers is reached. */
const fewNames = 8

interface PeerMetrics {
  readonly peer: PeerId
  readonly bytes: Uint8Array
  /** The metrics for each name, oldest first. */
  readonly byName: Map<string, Metric[]>
  length: number
}

/** Returns true if the metric's expiry time, which the sender set, has passed on the local clock. */
export const isExpired = (metric: Metric, nowMs: number): boolean =>
  metric.expire < BigInt(Math.trunc(nowMs)) * 1_000_000n

/** Stores metrics by peer and name. Queries return only the latest metric for each peer and name. */
export class MetricStore {
  readonly #limits: MetricLimits
  readonly #peers = new Map<string, PeerMetrics>()
  /** The peers, sorted by ID bytes. */
  readonly #sorted: PeerMetrics[] = []
  #length = 0
  #names = 0
  /**
   * The earliest time (Unix ms) at which all metrics of some peer can have expired. Before this time, there is no point
   * in searching for an expired peer to evict.
   */
  #allCurrentUntil = -Infinity
  readonly #connected: () => readonly PeerId[]

  /** `connected` returns the directly connected peers, which take precedence when the store is full. */
  constructor (limits: Partial<MetricLimits> = {}, connected: () => readonly PeerId[] = () => []) {
    this.#limits = { ...defaultMetricLimits, ...limits }
    this.#connected = connected
  }

  /** Stores the metric. Returns false if it exceeds a limit. */
  add (metric: Metric, nowMs: number): boolean {
    const { nameLength, valueLength, namesPerPeer, lengthPerPeer, window } = this.#limits
    if (metric.name.length === 0 || metric.name.length > nameLength || metric.value.length > valueLength) return false
    const known = this.#peers.get(metric.peer.toString())
    if (
      known !== undefined && !known.byName.has(metric.name)
      && known.byName.size >= (this.#names < this.#limits.names ? namesPerPeer : fewNames)
    ) return false
    const entry = known ?? this.#admit(metric.peer, nowMs)
    if (entry === undefined) return false

    const before = entry.length
    // Limit the total length of this peer's metrics, so that they can only grow by as much as the store has room for.
    const maxLength = Math.min(lengthPerPeer, before + Math.max(0, this.#limits.length - this.#length))
    const namesBefore = entry.byName.size
    const kept = this.#put(entry, metric, window, maxLength)
    this.#length += entry.length - before
    this.#names += entry.byName.size - namesBefore
    return kept
  }

  #put (entry: PeerMetrics, metric: Metric, window: number, maxLength: number): boolean {
    const ring = entry.byName.get(metric.name) ?? []
    const size = lengthOf(metric)
    while (ring.length > 0 && (ring.length >= window || entry.length + size > maxLength)) {
      entry.length -= lengthOf(ring.shift())
    }
    if (entry.length + size > maxLength && !this.#thin(entry, metric.name, size, maxLength)) {
      if (ring.length === 0) entry.byName.delete(metric.name)
      return false
    }
    ring.push(metric)
    entry.length += size
    entry.byName.set(metric.name, ring)
    return true
  }

  latest (name: string, peer: PeerId): Metric | undefined {
    return this.#peers.get(peer.toString())?.byName.get(name)?.at(-1)
  }

  /** Returns each peer's latest metric of this name if it is valid and unexpired, sorted by peer ID bytes. */
  latestValid (name: string, nowMs: number): readonly Metric[] {
    const found: Metric[] = []
    for (const { byName } of this.#sorted) {
      const metric = byName.get(name)?.at(-1)
      if (metric?.valid === true && !isExpired(metric, nowMs)) found.push(metric)
    }
    return found
  }

  /**
   * Adjusts expiry times after the process was suspended or the clock jumped from `thenMs` to `nowMs`, in either
   * direction. Metrics that were valid at `thenMs` get their full TTL again. Expired metrics stay expired.
   */
  renew (thenMs: number, nowMs: number): void {
    const now = BigInt(Math.trunc(nowMs)) * 1_000_000n
    const passed = now - BigInt(Math.trunc(thenMs)) * 1_000_000n
    this.#allCurrentUntil = -Infinity
    for (const { byName } of this.#sorted) {
      for (const [name, ring] of byName) {
        byName.set(
          name,
          ring.map((metric) => {
            const { expire, receivedAt } = metric
            return isExpired(metric, thenMs)
              ? { ...metric, expire: expire + passed }
              : { ...metric, expire: now + expire - receivedAt, receivedAt: now }
          })
        )
      }
    }
  }

  names (): readonly string[] {
    return [...new Set(this.#sorted.flatMap(({ byName }) => [...byName.keys()]))]
  }

  /** Yields the latest metric of each name and peer. */
  *newest (): Iterable<Metric> {
    for (const { byName } of this.#sorted) {
      for (const ring of byName.values()) {
        const metric = ring.at(-1)
        if (metric !== undefined) yield metric
      }
    }
  }

  /** Total length of all stored names and values, in UTF-16 code units. */
  get length (): number {
    return this.#length
  }

  /** Returns the total length of one peer's stored names and values. */
  lengthOf (peer: PeerId): number {
    return [...this.#peers.get(peer.toString())?.byName.values() ?? []].flat().reduce(
      (sum, metric) => sum + lengthOf(metric),
      0
    )
  }

  #admit (peer: PeerId, nowMs: number): PeerMetrics | undefined {
    const { peers, length, lengthPerPeer } = this.#limits
    if ((this.#peers.size >= peers || this.#length > length - lengthPerPeer) && !this.#evict(peer, nowMs)) {
      return undefined
    }
    const entry: PeerMetrics = { peer, bytes: peer.toMultihash().bytes, byName: new Map(), length: 0 }
    this.#peers.set(peer.toString(), entry)
    this.#sorted.splice(this.#indexOf(entry.bytes), 0, entry)
    return entry
  }

  /**
   * Makes space for a new peer by evicting a peer whose metrics have all expired. If there is no such peer and the new
   * peer is directly connected, evicts the most recently added peer that is not connected.
   */
  #evict (newcomer: PeerId, nowMs: number): boolean {
    const gone = this.#findGone(nowMs)
    if (gone !== undefined) return this.#forget(gone)
    const near = new Set(this.#connected().map(String))
    if (!near.has(newcomer.toString())) return false
    const far = [...this.#peers.keys()].findLast((name) => !near.has(name))
    return far !== undefined && this.#forget(far)
  }

  /**
   * Returns a peer whose metrics have all expired, if there is one. Skips the search if it is too early for such a peer
   * to exist.
   */
  #findGone (nowMs: number): string | undefined {
    if (nowMs < this.#allCurrentUntil) return undefined
    let soonest = Infinity
    for (const [name, { byName }] of this.#peers) {
      let last = 0n
      for (const ring of byName.values()) for (const { expire } of ring) if (expire > last) last = expire
      if (last < BigInt(Math.trunc(nowMs)) * 1_000_000n) return name
      soonest = Math.min(soonest, Number(last / 1_000_000n))
    }
    this.#allCurrentUntil = soonest
    return undefined
  }

  #forget (name: string): boolean {
    const entry = this.#peers.get(name)
    if (entry === undefined) return false
    this.#peers.delete(name)
    this.#length -= entry.length
    this.#names -= entry.byName.size
    this.#sorted.splice(this.#indexOf(entry.bytes), 1)
    return true
  }

  /** Returns the index or insertion point of these ID bytes in the sorted list. */
  #indexOf (bytes: Uint8Array): number {
    let [low, high] = [0, this.#sorted.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareBytes(this.#sorted[middle]?.bytes ?? bytes, bytes) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /**
   * Makes room for a value of length `size` by dropping older values of the peer's metrics, except the metric named
   * `except`. Returns false if there is still not enough room.
   */
  #thin (entry: PeerMetrics, except: string, size: number, maxLength: number): boolean {
    for (const [name, ring] of entry.byName) {
      while (name !== except && ring.length > 1 && entry.length + size > maxLength) {
        entry.length -= lengthOf(ring.shift())
      }
    }
    return entry.length + size <= maxLength
  }
}

const lengthOf = (metric: Metric | undefined): number =>
  metric === undefined ? 0 : metric.name.length + metric.value.length
