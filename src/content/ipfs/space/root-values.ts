/** A small persistent map from CIDs to numbers. Reads are served from a copy in memory. */
import { CID } from 'multiformats/cid'
import { prefixRange, type Store } from '../../../base/store/store.ts'

export class RootValues {
  readonly #store: Store
  readonly #prefix: string
  readonly #values = new Map<string, number>()

  constructor (store: Store, prefix: string) {
    this.#store = store
    this.#prefix = prefix
  }

  get size (): number {
    return this.#values.size
  }

  async load (): Promise<void> {
    this.#values.clear()
    for await (const entries of this.#store.entries(prefixRange(this.#prefix))) {
      for (const [key, value] of entries) {
        this.#values.set(key.slice(this.#prefix.length), Number(new TextDecoder().decode(value.subarray(0, 16))) || 0)
      }
    }
  }

  get (cid: CID): number | undefined {
    return this.#values.size === 0 ? undefined : this.#values.get(cid.toString())
  }

  /** Returns all entries, except for damaged records whose key is not a valid CID. */
  entries (): ReadonlyArray<readonly [CID, number]> {
    return [...this.#values].flatMap(([key, value]) => {
      try {
        return [[CID.parse(key), value] as const]
      } catch {
        return []
      }
    })
  }

  /** Sets a value. If the disk is full, the change is not persisted and lasts only until the next start. */
  set (cid: CID, value: number): void {
    this.#values.set(cid.toString(), value)
    const bytes = new TextEncoder().encode(String(value))
    this.#store.batch([{ type: 'put', key: this.#prefix + cid.toString(), value: bytes }]).catch(() => {})
  }

  delete (cid: CID): void {
    if (this.#values.size === 0 || !this.#values.delete(cid.toString())) return
    this.#store.batch([{ type: 'del', key: this.#prefix + cid.toString() }]).catch(() => {})
  }
}
