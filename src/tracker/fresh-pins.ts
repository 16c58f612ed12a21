/** CIDs of pins that came a moment ago, the newest first; the oldest make way when there are too many. */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../collections/bounded-map.ts'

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

  /** False where another one was given up for it. */
  add (cid: CID): boolean {
    const key = cid.toString()
    const hasRoom = this.#cids.size < this.#limit || this.#cids.has(key)
    this.#cids.set(key, cid)
    return hasRoom
  }

  has (key: string): boolean {
    return this.#cids.has(key)
  }

  delete (key: string): void {
    this.#cids.delete(key)
  }

  /** All, in no order. */
  cids (): Iterable<CID> {
    return this.#cids.values()
  }

  /** Takes the newest. */
  pop (): CID | undefined {
    const key = [...this.#cids.keys()].at(-1)
    const cid = key === undefined ? undefined : this.#cids.get(key)
    if (key !== undefined) this.#cids.delete(key)
    return cid
  }

  /** Takes all, the newest first. */
  take (): readonly CID[] {
    const taken = [...this.#cids.values()].toReversed()
    this.#cids.clear()
    return taken
  }
}
