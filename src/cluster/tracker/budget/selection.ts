/**
 * Tracks the "selection" of a peer with a storage budget: the pins that it stores, and their sizes. Pins that are
 * explicitly allocated to this peer ("owed" pins) take precedence over pins that are pinned everywhere, because the
 * cluster relies on this peer for them. Within each group, pins are ordered by their "rank", a hash of the peer ID and
 * the CID (rendezvous hashing). Peers with the same pinset therefore store different selections, and each peer's
 * selection is deterministic.
 */
import type { PeerId } from '@libp2p/interface'
import { blake2b } from '@noble/hashes/blake2.js'
import { CID } from 'multiformats/cid'
import type { Ranked } from '../../../base/collections/priority-queue.ts'
import { PriorityQueue } from '../../../base/collections/priority-queue.ts'
import { peerIdToBytes } from '../../../base/encoding/peer-ids.ts'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'

const prefix = '/storage-share/'
const encoder = new TextEncoder()
const decoder = new TextDecoder()

/** The eviction heap is compacted when it has more than `2 * storedPins + spareEntries` entries. */
const spareEntries = 1024

/**
 * Returns a function that computes a CID's rank: a 48-bit hash of the peer ID and the CID. Pins with lower ranks are
 * stored first.
 */
export function rankFor (peer: PeerId): (cid: CID) => number {
  const own = blake2b.create({ dkLen: 8 }).update(peerIdToBytes(peer))
  return (cid) => {
    const view = new DataView(own.clone().update(cid.bytes).digest().buffer)
    return view.getUint32(0) * 2 ** 16 + view.getUint16(4)
  }
}

/** Offset added to the rank of pins that are not explicitly allocated to this peer, so that they sort last. */
const unallocatedOffset = 2 ** 48

interface Kept {
  size: number
  readonly rank: number
}
const isOwed = ({ rank }: Pick<Kept, 'rank'>): boolean => rank < unallocatedOffset
const recordOf = (kept: Kept): Uint8Array => encoder.encode(`${kept.size}${isOwed(kept) ? ' owed' : ''}`)

export class Selection {
  readonly #budget: number
  readonly #store: Store | undefined
  readonly #rankOf: (cid: CID) => number
  readonly #kept = new Map<string, Kept>()
  readonly #worst = new PriorityQueue()
  #used = 0
  #owed = 0

  /** `budget` is in bytes. Without a store, the selection is not persisted. */
  constructor ({ peerId, store }: { readonly peerId: PeerId, readonly store?: Store | undefined }, budget: number) {
    this.#budget = budget
    this.#store = store
    this.#rankOf = rankFor(peerId)
  }

  /** Total bytes of the pins in the selection, whether fetched or not. Never exceeds the budget. */
  get used (): number {
    return this.#used
  }
  /** Total bytes of the pins in the selection that are explicitly allocated to this peer. */
  get owed (): number {
    return this.#owed
  }
  get budget (): number {
    return this.#budget
  }
  get meanSize (): number {
    return this.#used / Math.max(1, this.#kept.size)
  }

  /**
   * Number of entries in the eviction heap. It stays proportional to the number of stored pins, however often pins are
   * added and removed.
   */
  get remembered (): number {
    return this.#worst.size
  }

  rankOf (cid: CID, owed: boolean): number {
    return this.#rankOf(cid) + (owed ? 0 : unallocatedOffset)
  }
  has (key: string): boolean {
    return this.#kept.has(key)
  }
  owes (key: string): boolean {
    return isOwed(this.#kept.get(key) ?? { rank: Infinity })
  }
  keys (): readonly string[] {
    return [...this.#kept.keys()]
  }

  /** Returns the rank of the pin that would be evicted first, or undefined if the selection is empty. */
  worstRank (): number | undefined {
    for (let worst = this.#worst.peek(); worst !== undefined; worst = this.#worst.peek()) {
      if (this.#isCurrent(worst)) return worst.rank
      this.#worst.pop()
    }
    return undefined
  }

  /** Loads the persisted selection. Returns the CID strings evicted because the budget has shrunk. */
  async load (): Promise<readonly string[]> {
    if (this.#store === undefined) return []
    for await (const entries of this.#store.entries(prefixRange(prefix))) {
      for (const [path, value] of entries) {
        const key = path.slice(prefix.length)
        const [size, owed] = decoder.decode(value).split(' ')
        if (Number.isSafeInteger(Number(size)) && Number(size) >= 0) {
          this.#add(key, Number(size), this.rankOf(CID.parse(key), owed === 'owed'))
        }
      }
    }
    const evicted: string[] = []
    while (this.#used > this.#budget) {
      const worst = this.#worst.pop()
      if (worst === undefined) break
      if (this.#forget(worst.key)) evicted.push(worst.key)
    }
    await this.#write(evicted.map((key) => ({ type: 'del', key: prefix + key })))
    return evicted
  }

  /**
   * Adds a pin, and returns the CID strings that were evicted to make space for it. If the pin does not fit without
   * evicting pins that take precedence, changes nothing and returns undefined.
   */
  async place (cid: CID, size: number, owed = false): Promise<readonly string[] | undefined> {
    const key = cid.toString()
    const rank = this.rankOf(cid, owed)
    if (this.#kept.has(key)) return []
    const evicted = this.#after(rank, size)
    if (evicted === undefined) return undefined
    for (const each of evicted) this.#forget(each)
    this.#add(key, size, rank)
    await this.#write([...evicted.map((each): StoreOperation => ({ type: 'del', key: prefix + each })), {
      type: 'put',
      key: prefix + key,
      value: recordOf({ size, rank })
    }])
    return evicted
  }

  /**
   * Returns the lower-priority CIDs that must be evicted so that this pin can grow to `size` bytes. Returns an empty
   * list if evicting them would not free enough space.
   */
  evictionsFor (key: string, size: number): readonly string[] {
    const kept = this.#kept.get(key)
    return kept === undefined ? [] : this.#after(kept.rank, size - kept.size) ?? []
  }

  /**
   * Picks pins to evict until `size` bytes would be free, and removes them from the eviction heap. Only pins that are
   * less preferred than `rank` are picked, the least preferred first. Returns their CIDs, or undefined if they would
   * not free enough space. Pins that are explicitly allocated to this peer are never evicted, because it may have the
   * only copy.
   */
  #after (rank: number, size: number): readonly string[] | undefined {
    if (size > this.#budget) return undefined
    const evicted: Ranked[] = []
    let free = this.#budget - this.#used
    while (free < size) {
      const worst = this.#worst.peek()
      if (worst === undefined || ((worst.rank <= rank || isOwed(worst)) && this.#isCurrent(worst))) {
        for (const each of evicted) this.#worst.push(each)
        return undefined
      }
      this.#worst.pop()
      const kept = this.#kept.get(worst.key)
      if (kept === undefined || !this.#isCurrent(worst) || evicted.some((each) => each.key === worst.key)) continue
      evicted.push(worst)
      free += kept.size
    }
    return evicted.map((each) => each.key)
  }

  /** Sets whether a pin in the selection is explicitly allocated to this peer. */
  async owe (cid: CID, owed: boolean): Promise<void> {
    const key = cid.toString()
    const kept = this.#kept.get(key)
    if (kept === undefined || isOwed(kept) === owed) return
    this.#forget(key)
    this.#add(key, kept.size, this.rankOf(cid, owed))
    await this.settle(key)
  }

  /** Raises the recorded size of a pin. Returns false if the new size does not fit. */
  grows (key: string, size: number): boolean {
    const kept = this.#kept.get(key)
    if (kept === undefined) return false
    if (size <= kept.size) return true
    if (this.#used + size - kept.size > this.#budget) return false
    this.#used += size - kept.size
    if (isOwed(kept)) this.#owed += size - kept.size
    kept.size = size
    return true
  }

  /** Saves a pin's size to the store after `grows` has increased it. */
  async settle (key: string): Promise<void> {
    const kept = this.#kept.get(key)
    if (kept !== undefined) await this.#write([{ type: 'put', key: prefix + key, value: recordOf(kept) }])
  }

  /** Removes a pin. Returns true if it was in the selection. */
  async remove (key: string): Promise<boolean> {
    if (!this.#forget(key)) return false
    await this.#write([{ type: 'del', key: prefix + key }])
    return true
  }

  #add (key: string, size: number, rank: number): void {
    this.#kept.set(key, { size, rank })
    this.#worst.push({ key, rank })
    this.#used += size
    if (isOwed({ rank })) this.#owed += size
    // Remove stale entries from the eviction heap. They would otherwise pile up, because the entry of an unpinned CID
    // is only dropped when it reaches the top.
    if (this.#worst.size > 2 * this.#kept.size + spareEntries) {
      this.#worst.keep([...this.#kept].map(([each, kept]) => ({ key: each, rank: kept.rank })))
    }
  }

  /** Returns false for a stale heap entry, whose pin was removed or has changed rank. */
  #isCurrent ({ key, rank }: Ranked): boolean {
    return this.#kept.get(key)?.rank === rank
  }

  #forget (key: string): boolean {
    const kept = this.#kept.get(key)
    if (kept === undefined) return false
    this.#kept.delete(key)
    this.#used -= kept.size
    if (isOwed(kept)) this.#owed -= kept.size
    return true
  }

  async #write (operations: readonly StoreOperation[]): Promise<void> {
    if (operations.length > 0) await this.#store?.batch(operations)
  }
}
