/** A map from strings to CIDs that is kept in memory, and saved in the background. */
import { CID } from 'multiformats/cid'
import { errorText, type Logger } from '../../../../base/component.ts'
import { prefixRange, type Store, type StoreOperation } from '../../../../base/store/store.ts'

export interface SavedCidsComponents {
  readonly store: Store
  readonly log: Logger
}

export class SavedCids {
  readonly #components: SavedCidsComponents
  readonly #prefix: string
  readonly #cids = new Map<string, CID>()
  /** The keys whose latest change is not stored yet. */
  readonly #unsaved = new Set<string>()
  #saving = Promise.resolve(true)

  /** Each key must start with a slash. Its store key is `prefix` followed by the key, and the value is a binary CID. */
  constructor (components: SavedCidsComponents, prefix: string) {
    this.#components = components
    this.#prefix = prefix
  }

  get cids (): ReadonlyMap<string, CID> {
    return this.#cids
  }

  /** `fallback` returns the value for a key whose record cannot be decoded. */
  async load (fallback?: (key: string) => CID): Promise<void> {
    const { store, log } = this.#components
    for await (const entries of store.entries(prefixRange(`${this.#prefix}/`))) {
      for (const [name, value] of entries) {
        const key = name.slice(this.#prefix.length)
        try {
          if (fallback !== undefined) this.#cids.set(key, fallback(key))
          this.#cids.set(key, CID.decode(value))
        } catch (error) {
          log.warn('failed to decode the record %s: %s', name, errorText(error))
        }
      }
    }
  }

  /** Deletes the key if `cid` is undefined. */
  set (key: string, cid: CID | undefined): void {
    if (cid === undefined ? !this.#cids.has(key) : cid.equals(this.#cids.get(key))) return
    if (cid === undefined) this.#cids.delete(key)
    else this.#cids.set(key, cid)
    if (this.#unsaved.add(key).size === 1) void this.save()
  }

  /**
   * Stores the changes, including those that are made meanwhile. Never rejects: after a failure, it returns false, and
   * the next call tries again.
   */
  async save (): Promise<boolean> {
    do {
      if (!await (this.#saving = this.#saving.then(async () => await this.#write()))) return false
    } while (this.#unsaved.size > 0)
    return true
  }

  async #write (): Promise<boolean> {
    const { store, log } = this.#components
    const keys = [...this.#unsaved]
    if (keys.length === 0) return true
    this.#unsaved.clear()
    const operations = keys.map((own): StoreOperation => {
      const [key, value] = [this.#prefix + own, this.#cids.get(own)?.bytes]
      return value === undefined ? { type: 'del', key } : { type: 'put', key, value }
    })
    try {
      await store.batch(operations, { sync: true })
      return true
    } catch (error) {
      for (const key of keys) this.#unsaved.add(key)
      log.warn('failed to store the records of damage: %s', errorText(error))
      return false
    }
  }
}
