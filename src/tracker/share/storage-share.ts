/**
 * Which pins a peer with a storage budget keeps, and how large each is. Pins that are allocated to this peer come
 * first, since others count on it. The order within each kind comes from a hash of peer ID and CID (rendezvous
 * hashing). So peers with the same pinset keep different shares, and a peer always comes to the same share.
 */
import type { PeerId } from '@libp2p/interface'
import { blake2b } from '@noble/hashes/blake2.js'
import { CID } from 'multiformats/cid'
import type { Ranked } from '../../collections/priority-queue.ts'
import { PriorityQueue } from '../../collections/priority-queue.ts'
import { peerIdToBytes } from '../../encoding/peer-ids.ts'
import type { Store, StoreOperation } from '../../store/store.ts'
import { prefixRange } from '../../store/store.ts'

const prefix = '/storage-share/'
const encoder = new TextEncoder()
const decoder = new TextDecoder()

/** Entries of the heap beyond twice as many as are kept. */
const spareEntries = 1024

/** 48 bits; the lower, the rather this peer keeps it. */
export function rankFor (peer: PeerId): (cid: CID) => number {
  const own = blake2b.create({ dkLen: 8 }).update(peerIdToBytes(peer))
  return (cid) => {
    const view = new DataView(own.clone().update(cid.bytes).digest().buffer)
    return view.getUint32(0) * 2 ** 16 + view.getUint16(4)
  }
}

/** Added to the rank of what is not owed. */
const last = 2 ** 48

interface Kept {
  size: number
  readonly rank: number
}
const isOwed = ({ rank }: Pick<Kept, 'rank'>): boolean => rank < last
const recordOf = (kept: Kept): Uint8Array => encoder.encode(`${kept.size}${isOwed(kept) ? ' owed' : ''}`)

export class StorageShare {
  readonly #budget: number
  readonly #store: Store | undefined
  readonly #rankOf: (cid: CID) => number
  readonly #kept = new Map<string, Kept>()
  readonly #worst = new PriorityQueue()
  #used = 0
  #owed = 0

  /** `budget` in bytes. Without a store nothing is remembered. */
  constructor ({ peerId, store }: { readonly peerId: PeerId, readonly store?: Store | undefined }, budget: number) {
    this.#budget = budget
    this.#store = store
    this.#rankOf = rankFor(peerId)
  }

  /** Bytes of everything that is kept, fetched or yet to be. Never more than the budget. */
  get used (): number {
    return this.#used
  }
  /** Those of what is owed. */
  get owed (): number {
    return this.#owed
  }
  get budget (): number {
    return this.#budget
  }
  get meanSize (): number {
    return this.#used / Math.max(1, this.#kept.size)
  }

  /** Number of entries in memory. It depends on what is kept, not on what came and went. */
  get remembered (): number {
    return this.#worst.size
  }

  rankOf (cid: CID, owed: boolean): number {
    return this.#rankOf(cid) + (owed ? 0 : last)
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

  /** Of what is kept, the rank that would have to go first; undefined where nothing is. */
  worstRank (): number | undefined {
    for (let worst = this.#worst.peek(); worst !== undefined; worst = this.#worst.peek()) {
      if (this.#isCurrent(worst)) return worst.rank
      this.#worst.pop()
    }
    return undefined
  }

  /** What was kept before; where the budget has shrunk, the texts of the CIDs that had to go. */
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
    const gone: string[] = []
    while (this.#used > this.#budget) {
      const worst = this.#worst.pop()
      if (worst === undefined) break
      if (this.#forget(worst.key)) gone.push(worst.key)
    }
    await this.#write(gone.map((key) => ({ type: 'del', key: prefix + key })))
    return gone
  }

  /**
   * Makes room for it. Returns the texts of the CIDs that had to go; undefined, and nothing changes, if pins that come
   * before it need the room.
   */
  async place (cid: CID, size: number, owed = false): Promise<readonly string[] | undefined> {
    const key = cid.toString()
    const rank = this.rankOf(cid, owed)
    if (this.#kept.has(key)) return []
    const gone = this.#after(rank, size)
    if (gone === undefined) return undefined
    for (const each of gone) this.#forget(each)
    this.#add(key, size, rank)
    await this.#write([...gone.map((each): StoreOperation => ({ type: 'del', key: prefix + each })), {
      type: 'put',
      key: prefix + key,
      value: recordOf({ size, rank })
    }])
    return gone
  }

  /** What must go so that this one can grow so much: texts of CIDs that come after it. None if that would not help. */
  inTheWayOf (key: string, size: number): readonly string[] {
    const kept = this.#kept.get(key)
    return kept === undefined ? [] : this.#after(kept.rank, size - kept.size) ?? []
  }

  /**
   * Those of higher ranks that need so many bytes more, the last first; undefined where they are too small. They are
   * taken off the heap. What is owed never makes way, since this peer may have the only copy.
   */
  #after (rank: number, size: number): readonly string[] | undefined {
    if (size > this.#budget) return undefined
    const gone: Ranked[] = []
    let room = this.#budget - this.#used
    while (room < size) {
      const worst = this.#worst.peek()
      if (worst === undefined || ((worst.rank <= rank || isOwed(worst)) && this.#isCurrent(worst))) {
        for (const each of gone) this.#worst.push(each)
        return undefined
      }
      this.#worst.pop()
      const kept = this.#kept.get(worst.key)
      if (kept === undefined || !this.#isCurrent(worst) || gone.some((each) => each.key === worst.key)) continue
      gone.push(worst)
      room += kept.size
    }
    return gone.map((each) => each.key)
  }

  /** It is kept, and owed from now on, or not any more. */
  async owe (cid: CID, owed: boolean): Promise<void> {
    const key = cid.toString()
    const kept = this.#kept.get(key)
    if (kept === undefined || isOwed(kept) === owed) return
    this.#forget(key)
    this.#add(key, kept.size, this.rankOf(cid, owed))
    await this.settle(key)
  }

  /** It has turned out to be this large. False where that does not fit. */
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

  /** Writes what `grows` has changed. */
  async settle (key: string): Promise<void> {
    const kept = this.#kept.get(key)
    if (kept !== undefined) await this.#write([{ type: 'put', key: prefix + key, value: recordOf(kept) }])
  }

  /** True where it was kept. */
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
    // What is unpinned again and again would pile up below those that stay.
    if (this.#worst.size > 2 * this.#kept.size + spareEntries) {
      this.#worst.keep([...this.#kept].map(([each, kept]) => ({ key: each, rank: kept.rank })))
    }
  }

  /** Not left over from when it was kept before, or in the other way. */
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
