/**
 * Merges the status lists of all peers into one list with one result per CID. Lists that arrive sorted are merged as
 * streams, without holding them in memory.
 */
import type { PeerId } from '@libp2p/interface'
import { isAuthorizationError } from '../errors.ts'

/** One entry in a peer's status list. `key` is the sort key that `cidKey` computes from the pin's CID. */
export interface Keyed {
  readonly key: string
}

export interface Listing<T extends Keyed> {
  readonly peer: PeerId
  /** The entries, in chunks. */
  readonly items: AsyncIterable<readonly T[]>
  /** Whether the entries arrive sorted by key. If not, they are buffered until the peer's whole list has arrived. */
  readonly sorted: boolean
  /** A listing with more entries than this is rejected. */
  readonly limit: number
}

export type PeerEntries<T> = ReadonlyArray<readonly [peer: PeerId, item: T]>

export interface MergeOptions<T extends Keyed, R> {
  /**
   * Builds the result for one CID. It receives the peers' entries for that CID, of which there is at least one, and the
   * errors of the peers whose lists failed.
   */
  readonly join: (entries: PeerEntries<T>, failures: ReadonlyMap<PeerId, unknown>) => R
  /**
   * Called when reading a peer's status list fails. It is not called if the peer denied the request as unauthorized.
   */
  readonly onFailure: (peer: PeerId, error: unknown) => void
}

/** Maximum number of results per chunk. */
const chunkSize = 1000
const noFailures: ReadonlyMap<PeerId, unknown> = new Map()

/** The current read position in one peer's status list. */
class Cursor<T extends Keyed> {
  readonly peer: PeerId
  readonly #chunks: AsyncIterator<readonly T[]>
  readonly #limit: number
  #chunk: readonly T[] = []
  #at = -1
  #last = ''
  #count = 0

  constructor ({ peer, items, sorted, limit }: Listing<T>) {
    this.peer = peer
    this.#limit = limit
    this.#chunks = (sorted ? items : sortedByKey(items, limit))[Symbol.asyncIterator]()
  }

  get head (): T | undefined {
    return this.#chunk[this.#at]
  }

  /** Advances to the next buffered item. Returns false if another chunk must be loaded first. */
  step (): boolean {
    this.#last = this.head?.key ?? this.#last
    this.#at++
    this.#check()
    return this.#at < this.#chunk.length
  }

  /** Waits for the next chunk, if there is one. */
  async load (): Promise<void> {
    this.#chunk = []
    this.#at = 0
    for (let next = await this.#chunks.next(); next.done !== true; next = await this.#chunks.next()) {
      if (next.value.length === 0) continue
      this.#count += next.value.length
      if (this.#count > this.#limit) throw tooLong(this.#limit)
      this.#chunk = next.value
      this.#check()
      return
    }
  }

  /** Marks the listing as exhausted. */
  end (): void {
    this.#chunk = []
  }

  async close (): Promise<void> {
    await this.#chunks.return?.()
  }

  #check (): void {
    if (this.head !== undefined && this.head.key <= this.#last) throw new Error('pin listing is not sorted by key')
  }
}

/**
 * Merges the peers' status lists, and yields chunks with one result per CID. If reading a peer's list fails, that peer
 * is reported as failed in every later result. Throws if this happens for all peers.
 */
export async function* mergeListings<T extends Keyed, R> (
  listings: ReadonlyArray<Listing<T>>,
  { join, onFailure }: MergeOptions<T, R>
): AsyncGenerator<readonly R[]> {
  const [only] = listings
  if (only !== undefined && listings.length === 1) {
    // If there is only one status list, there is nothing to merge, so it does not have to be sorted.
    for await (const chunk of only.items) yield chunk.map((item) => join([[only.peer, item]], noFailures))
    return
  }
  const cursors = listings.map((listing) => new Cursor(listing))
  const failures = new Map<PeerId, unknown>()
  const failed = (cursor: Cursor<T>, error: unknown): void => {
    cursor.end()
    if (isAuthorizationError(error)) return
    failures.set(cursor.peer, error)
    onFailure(cursor.peer, error)
  }
  const load = async (cursor: Cursor<T>): Promise<void> => {
    try {
      await cursor.load()
    } catch (error) {
      failed(cursor, error)
    }
  }
  const step = (cursor: Cursor<T>): boolean => {
    try {
      return cursor.step()
    } catch (error) {
      failed(cursor, error)
      return true
    }
  }
  try {
    await Promise.all(cursors.map(load))
    const [first] = failures.values()
    if (first !== undefined && failures.size === cursors.length) throw first
    let joined: R[] = []
    for (let here = lowest(cursors); here.length > 0; here = lowest(cursors)) {
      joined.push(join(here.flatMap(({ peer, head }) => head === undefined ? [] : [[peer, head] as const]), failures))
      const empty = here.filter((cursor) => !step(cursor))
      if (empty.length === 0 && joined.length < chunkSize) continue
      yield joined
      joined = []
      await Promise.all(empty.map(load))
    }
    if (joined.length > 0) yield joined
  } finally {
    await Promise.allSettled(cursors.map((cursor) => cursor.close()))
  }
}

/** Returns the cursors that are at the lowest key. */
function lowest<T extends Keyed> (cursors: ReadonlyArray<Cursor<T>>): ReadonlyArray<Cursor<T>> {
  let key: string | undefined
  for (const { head } of cursors) if (head !== undefined && (key === undefined || head.key < key)) key = head.key
  return key === undefined ? [] : cursors.filter(({ head }) => head?.key === key)
}

const tooLong = (limit: number): Error => new Error(`listing exceeds the limit of ${limit} pins`)

/** Buffers all items and yields them sorted by key. The last item for a CID wins. */
async function* sortedByKey<T extends Keyed> (
  chunks: AsyncIterable<readonly T[]>,
  limit: number
): AsyncGenerator<readonly T[]> {
  const byKey = new Map<string, T>()
  for await (const chunk of chunks) {
    for (const item of chunk) byKey.set(item.key, item)
    if (byKey.size > limit) throw tooLong(limit)
  }
  const keys = [...byKey.keys()].sort()
  for (let at = 0; at < keys.length; at += chunkSize) {
    const chunk: T[] = []
    for (const key of keys.slice(at, at + chunkSize)) {
      const item = byKey.get(key)
      byKey.delete(key)
      if (item !== undefined) chunk.push(item)
    }
    yield chunk
  }
}
