/** Applies a list of block changes within one transaction, tracking the bytes used. */
import type { CID } from 'multiformats/cid'
import { StorageFullError } from '../../src/model/blocks/errors.ts'
import { tight } from './transaction.ts'

/** A change to one block. A change of type `check` verifies the block and removes it if it is corrupt. */
export type Change =
  | { readonly type: 'put', readonly key: string, readonly bytes: Uint8Array }
  | { readonly type: 'delete', readonly key: string }
  | { readonly type: 'check', readonly key: string, readonly cid: CID }

/**
 * The result of a change: a boolean that is true if the change modified the store, or StorageFullError if the block did
 * not fit.
 */
export type Outcome = boolean | StorageFullError

/** Returns a block's size in bytes, parsed from its stored key. */
export const sizeOf = (storedKey: string): number => Number(storedKey.slice(storedKey.indexOf('.') + 1))

export class WritePlan {
  readonly #blocks: IDBObjectStore
  readonly #existing: Map<string, string | undefined>
  readonly #limit: number
  #used: number

  /** `existing` holds the stored key of every block that the changes refer to. `used` and `limit` are in bytes. */
  constructor (blocks: IDBObjectStore, existing: Map<string, string | undefined>, used: number, limit: number) {
    this.#blocks = blocks
    this.#existing = existing
    this.#used = used
    this.#limit = limit
  }

  get used (): number {
    return this.#used
  }

  /** Removes the corrupt blocks whose keys are in `broken`, then applies the changes in order. */
  apply (changes: readonly Change[], broken: ReadonlySet<string>): readonly Outcome[] {
    for (const key of broken) this.#remove(key)
    return changes.map((change) => {
      switch (change.type) {
        case 'put':
          return this.#put(change.key, change.bytes)
        case 'delete':
          return this.#remove(change.key)
        case 'check':
          return broken.has(change.key)
      }
    })
  }

  /** Stores a block unless it already exists. */
  #put (key: string, bytes: Uint8Array): Outcome {
    if (this.#existing.get(key) !== undefined) return false
    if (this.#used + bytes.length > this.#limit) {
      return new StorageFullError(BigInt(this.#used), BigInt(Math.floor(this.#limit)))
    }
    const storedKey = `${key}.${bytes.length}`
    this.#blocks.put(tight(bytes), storedKey)
    this.#existing.set(key, storedKey)
    this.#used += bytes.length
    return true
  }

  #remove (key: string): boolean {
    const storedKey = this.#existing.get(key)
    if (storedKey === undefined) return false
    this.#blocks.delete(storedKey)
    this.#existing.set(key, undefined)
    this.#used -= sizeOf(storedKey)
    return true
  }
}
