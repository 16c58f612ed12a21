/** Stores the latest metrics of every peer, with limits so that no peer can exhaust memory. */
import type { PeerId } from '@libp2p/interface'
import { compareBytes } from '../../base/encoding/bytes.ts'
import { maxPeers } from '../transport/transport.ts'
import type { Metric } from './metric.ts'

/** Limits on the metrics that are stored for other peers. */
export interface MetricLimits {
  /** @deprecated Only the latest metric of each name and peer can be read, so no others are kept. */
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
  /** Maximum total length of one peer's names and values, in UTF-16 code units. @default 131_072 */
  readonly lengthPerPeer: number
  /** Maximum total length of the names and values of all peers, in UTF-16 code units. @default 33_554_432 */
  readonly length: number
}

const defaultMetricLimits: Omit<MetricLimits, 'window'> = {
  peers: maxPeers,
  namesPerPeer: 128,
  names: 16_384,
  nameLength: 256,
  valueLength: 16_384,
  lengthPerPeer: 131_072,
  length: 33_554_432
}

/** Number of metric names that a peer may always have, even when the `names` limit for all peers is reached. */
const fewNames = 8

/**
 * The result of storing a metric. `too large` means that it exceeds a limit for one peer, and `full` a limit for all
 * peers. With `displaced`, it was stored in place of the valid metrics of another peer.
 */
export type Stored = 'stored' | 'displaced' | 'too large' | 'full'

interface PeerMetrics {
  readonly peer: PeerId
  readonly bytes: Uint8Array
  readonly byName: Map<string, Metric>
  length: number
}

export const nanoseconds = (ms: number): bigint => BigInt(Math.trunc(ms)) * 1_000_000n
export const milliseconds = (ns: bigint): number => Number(ns / 1_000_000n)

/** Returns true if the metric's expiry time, which the sender set, has passed on the local clock. */
export const isExpired = (metric: Metric, nowMs: number): boolean => metric.expire < nanoseconds(nowMs)

export class MetricStore {
  readonly #limits: typeof defaultMetricLimits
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
  readonly #isPreferred: (peer: PeerId) => boolean

  /** `isPreferred` selects the peers that take precedence when the store is full. */
  constructor (limits: Partial<MetricLimits> = {}, isPreferred: (peer: PeerId) => boolean = () => false) {
    this.#limits = { ...defaultMetricLimits, ...limits }
    this.#isPreferred = isPreferred
  }

  /** Stores a metric in place of the earlier one. If it exceeds a limit, the earlier one stays until it expires. */
  add (metric: Metric, nowMs: number): Stored {
    const { name, peer, value } = metric
    const limits = this.#limits
    const known = this.#peers.get(peer.toString())
    const before = known?.byName.get(name)
    const growth = lengthOf(metric) - lengthOf(before)
    const maxNames = this.#names < limits.names ? limits.namesPerPeer : fewNames
    if (
      name.length === 0 || name.length > limits.nameLength || value.length > limits.valueLength
      || (known?.length ?? 0) + growth > limits.lengthPerPeer
      || (before === undefined && (known?.byName.size ?? 0) >= maxNames)
    ) return 'too large'
    let result: Stored = 'stored'
    while ((known === undefined && this.#peers.size >= limits.peers) || this.#length + growth > limits.length) {
      const gone = this.#findGone(nowMs, known)
      const evicted = gone ?? this.#findDisplaceable(peer)
      if (evicted === undefined) return 'full'
      if (gone === undefined) result = 'displaced'
      this.#forget(evicted)
    }
    const entry = known ?? this.#admit(peer)
    entry.byName.set(name, metric)
    entry.length += growth
    this.#length += growth
    if (before === undefined) this.#names++
    this.#allCurrentUntil = Math.min(this.#allCurrentUntil, milliseconds(metric.expire))
    return result
  }

  latest (name: string, peer: PeerId): Metric | undefined {
    return this.#peers.get(peer.toString())?.byName.get(name)
  }

  /** Returns each peer's metric of this name if it is valid and unexpired, sorted by peer ID bytes. */
  latestValid (name: string, nowMs: number): readonly Metric[] {
    const now = nanoseconds(nowMs)
    const found: Metric[] = []
    for (const { byName } of this.#sorted) {
      const metric = byName.get(name)
      if (metric?.valid === true && metric.expire >= now) found.push(metric)
    }
    return found
  }

  /**
   * Adjusts expiry times after the process was suspended or the clock jumped from `thenMs` to `nowMs`, in either
   * direction. Metrics that were valid at `thenMs` get their full TTL again. Expired metrics stay expired.
   */
  renew (thenMs: number, nowMs: number): void {
    const now = nanoseconds(nowMs)
    const passed = now - nanoseconds(thenMs)
    this.#allCurrentUntil = -Infinity
    for (const { byName } of this.#sorted) {
      for (const [name, metric] of byName) {
        const { expire, receivedAt, arrivedAt = receivedAt } = metric
        byName.set(
          name,
          isExpired(metric, thenMs)
            ? { ...metric, expire: expire + passed }
            : { ...metric, expire: now + expire - receivedAt, receivedAt: now, arrivedAt }
        )
      }
    }
  }

  names (): readonly string[] {
    return [...new Set(this.#sorted.flatMap(({ byName }) => [...byName.keys()]))]
  }

  /** Yields the metric of each name and peer. */
  *newest (): Iterable<Metric> {
    for (const { byName } of this.#sorted) yield* byName.values()
  }

  /** Total length of all stored names and values, in UTF-16 code units. */
  get length (): number {
    return this.#length
  }

  /** Returns the total length of one peer's stored names and values. */
  lengthOf (peer: PeerId): number {
    return [...this.#peers.get(peer.toString())?.byName.values() ?? []].reduce((sum, each) => sum + lengthOf(each), 0)
  }

  #admit (peer: PeerId): PeerMetrics {
    const entry: PeerMetrics = { peer, bytes: peer.toMultihash().bytes, byName: new Map(), length: 0 }
    this.#peers.set(peer.toString(), entry)
    this.#sorted.splice(this.#indexOf(entry.bytes), 0, entry)
    return entry
  }

  /** Returns the most recently added peer that is not preferred, if `newcomer` is preferred. */
  #findDisplaceable (newcomer: PeerId): PeerMetrics | undefined {
    if (!this.#isPreferred(newcomer)) return undefined
    return [...this.#peers.values()].findLast(({ peer }) => !this.#isPreferred(peer))
  }

  /**
   * Returns a peer other than `except` whose metrics have all expired, if there is one. Skips the search if it is too
   * early for such a peer to exist.
   */
  #findGone (nowMs: number, except: PeerMetrics | undefined): PeerMetrics | undefined {
    if (nowMs < this.#allCurrentUntil) return undefined
    const now = nanoseconds(nowMs)
    let soonest = Infinity
    for (const entry of this.#peers.values()) {
      let last = 0n
      for (const { expire } of entry.byName.values()) if (expire > last) last = expire
      if (last < now && entry !== except) return entry
      soonest = Math.min(soonest, milliseconds(last))
    }
    this.#allCurrentUntil = soonest
    return undefined
  }

  #forget ({ peer, bytes, byName, length }: PeerMetrics): void {
    this.#peers.delete(peer.toString())
    this.#length -= length
    this.#names -= byName.size
    this.#sorted.splice(this.#indexOf(bytes), 1)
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
}

const lengthOf = (metric: Metric | undefined): number =>
  metric === undefined ? 0 : metric.name.length + metric.value.length
