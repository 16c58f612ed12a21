/**
 * Reserves room for the pinset by writing bytes without meaning. Browsers report more room than they grant, so content
 * could take all of it, and only room that was written is certain. Content is stored only while the reserve exists.
 * When the pinset needs room, the reserve is deleted.
 */
import { systemClock, timeSince } from '../../src/component.ts'
import type { Database } from './database.ts'
import { committed } from './transaction.ts'

const key = 'reserve'
/** Bytes; less where a browser grants less than that from the start. */
const mostBytes = 4 * 1024 * 1024
const leastBytes = 65_536
/** Most bytes of random numbers at a time. */
const randomLimit = 65_536
/** Browsers notice freed room within `seenWithin` ms. Until then a write is tried again every `interval` ms. */
const seenWithin = 40_000
const interval = 1000

/** Remembers that room was made which the browser may not have noticed yet. */
export class MadeRoom {
  #madeAt = -Infinity

  made (): void {
    this.#madeAt = Date.now()
  }

  /** True after a moment where it is worth trying again. */
  async comes (): Promise<boolean> {
    if (timeSince(Date, this.#madeAt) > seenWithin) return false
    await systemClock.sleep(interval)
    return true
  }
}

export class Reserve {
  readonly #store: string
  readonly #room = new MadeRoom()
  isThere = false
  #size = mostBytes
  #refusedAt = -Infinity

  /** `store`: the object store that it lies in. */
  constructor (store: string) {
    this.#store = store
  }

  find (store: IDBObjectStore): void {
    const found = store.getKey(key)
    found.onsuccess = () => {
      this.isThere = found.result !== undefined
    }
  }

  /**
   * Writes the reserve, in the transaction that writes content. It takes a part of `quota`, the bytes that are granted
   * at most. The bytes are random, because bytes that compress well would reserve nothing.
   */
  put (transaction: IDBTransaction, quota: number): void {
    const bytes = new Uint8Array(Math.min(this.#size, Math.floor(quota / 20)))
    for (let at = 0; at < bytes.length; at += randomLimit) crypto.getRandomValues(bytes.subarray(at, at + randomLimit))
    transaction.objectStore(this.#store).put(bytes, key)
  }

  /** Makes the reserve smaller; false where it is as small as it can be. */
  shrink (): boolean {
    if (this.#size <= leastBytes) return false
    this.#size /= 4
    return true
  }

  /** True where there may be room now. */
  async free (database: Database): Promise<boolean> {
    // It ends after the write of content that runs, whose bytes may be what fills the room.
    await this.#remove(database, key)
    if (!this.isThere) return timeSince(Date, this.#refusedAt) < interval || await this.#room.comes()
    this.isThere = false
    this.#room.made()
    return true
  }

  /**
   * Content was refused. Chromium counts the bytes of such a write while it runs, and sometimes until the next commit. It
   * refuses all other writes meanwhile. A removal is always committed, even that of nothing.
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
