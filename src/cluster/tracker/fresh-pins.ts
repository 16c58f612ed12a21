/** A bounded stack of recently added CIDs. The oldest are evicted when it is full. */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../base/collections/bounded-map.ts'

export class FreshPins {
  readonly #limit: number
  readonly #cids: LruMap<string, CID>

  constructor (limit = 1000) {
    this.#limit = limit
    this.#cids = new LruMap(limit)
  }

  get size (): number {
    return this.#cids.size
  }

  /** Adds a CID. Returns false if the stack was full, so that the oldest CID was evicted. */
  add (cid: CID): boolean {
    const key = cid.toString()
    const fits = this.#cids.size < this.#limit || this.#cids.has(key)
    this.#cids.set(key, cid)
    return fits
  }

  has (key: string): boolean {
    return this.#cids.has(key)
  }

  delete (key: string): void {
    this.#cids.delete(key)
  }

  /** Returns all CIDs, in no particular order. */
  cids (): Iterable<CID> {
    return this.#cids.values()
  }

  /** Removes and returns the newest CID. */
  pop (): CID | undefined {
    const key = this.#cids.keys().at(-1)
    const cid = key === undefined ? undefined : this.#cids.get(key)
    if (key !== undefined) this.#cids.delete(key)
    return cid
  }

  /** Removes and returns all CIDs, newest first. */
  take (): readonly CID[] {
    const taken = this.#cids.values().toReversed()
    this.#cids.clear()
    return taken
  }
}
