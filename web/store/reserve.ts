/**
 * Reserves storage space for the pinset by writing filler bytes, called the reserve. This is needed because browsers
 * report more free space than they grant, so content could otherwise fill the storage. Content may be stored only while
 * the reserve exists. When the pinset needs the space, the reserve is deleted.
 */
import { systemClock, timeSince } from '../../src/base/component.ts'
import type { Database } from './database.ts'
import { committed } from './transaction.ts'

const key = 'reserve'
/** Maximum and minimum size of the reserve in bytes. The reserve shrinks if it does not fit even in empty storage. */
const maxBytes = 4 * 1024 * 1024
const minBytes = 65_536
/** Maximum bytes per `crypto.getRandomValues` call. */
const randomLimit = 65_536
/**
 * A browser may take up to `seenWithin` ms to notice freed space. During that time, a failed write is retried every
 * `interval` ms.
 */
const seenWithin = 40_000
const interval = 1000

/** Tracks recently freed space that the browser may not have noticed yet. */
export class FreedSpace {
  #freedAt = -Infinity

  record (): void {
    this.#freedAt = Date.now()
  }

  /** If space was freed recently, waits briefly and returns true so that the caller retries its write. */
  async waitForRetry (): Promise<boolean> {
    if (timeSince(Date, this.#freedAt) > seenWithin) return false
    await systemClock.sleep(interval)
    return true
  }
}

export class Reserve {
  readonly #store: string
  readonly #freed = new FreedSpace()
  exists = false
  #size = maxBytes
  #refusedAt = -Infinity

  /** `store` is the name of the object store that holds the reserve. */
  constructor (store: string) {
    this.#store = store
  }

  find (store: IDBObjectStore): void {
    const found = store.getKey(key)
    found.onsuccess = () => {
      this.exists = found.result !== undefined
    }
  }

  /**
   * Writes the reserve as part of a transaction that writes content. The size is capped at a twentieth of `quota` (in
   * bytes). The filler is random, because compressible bytes would reserve no space.
   */
  put (transaction: IDBTransaction, quota: number): void {
    const bytes = new Uint8Array(Math.min(this.#size, Math.floor(quota / 20)))
    for (let at = 0; at < bytes.length; at += randomLimit) crypto.getRandomValues(bytes.subarray(at, at + randomLimit))
    transaction.objectStore(this.#store).put(bytes, key)
  }

  /** Reduces the size of the reserve. Returns false if it is already at the minimum. */
  shrink (): boolean {
    if (this.#size <= minBytes) return false
    this.#size /= 4
    return true
  }

  /** Deletes the reserve. Returns true if space may now be available. */
  async free (database: Database): Promise<boolean> {
    // Remove the reserve even if it does not exist. This waits for any content write in progress, which may be what
    // filled the storage.
    await this.#remove(database, key)
    if (!this.exists) return timeSince(Date, this.#refusedAt) < interval || await this.#freed.waitForRetry()
    this.exists = false
    this.#freed.record()
    return true
  }

  /**
   * Makes the browser accept writes again after it has rejected a content write. Chromium may count the rejected bytes
   * against the quota until the next commit, and rejects all other writes meanwhile. This method therefore commits a
   * deletion that changes nothing, because a deletion always succeeds.
   */
  async refused (database: Database): Promise<void> {
    this.#refusedAt = Date.now()
    await this.#remove(database, '')
  }

  async #remove (database: Database, name: string): Promise<void> {
    const transaction = database.transaction(this.#store, 'readwrite')
    transaction.objectStore(this.#store).delete(name)
    await committed(transaction)
  }
}
