/**
 * Pin records of the embedded IPFS node. Each root has one record, which holds the pin's depth, so a pin costs one
 * write. Descendants are found by walking the DAG. A pin with missing blocks keeps its record, which protects the
 * remaining blocks. A second key stores the reason why the pin is incomplete.
 */
import { CID } from 'multiformats/cid'
import { FingerprintSet } from '../../collections/fingerprint-set.ts'
import type { AbortOptions } from '../../component.ts'
import type { Store, StoreOperation } from '../../store/store.ts'
import { prefixRange } from '../../store/store.ts'

const prefix = 'pin/'
const keyOf = (cid: CID): string => `${prefix}${cid}`
const incompletePrefix = 'incomplete/'
const incompleteKeyOf = (cid: CID): string => `${incompletePrefix}${cid}`
const putText = (key: string, text: string): StoreOperation => ({
  type: 'put',
  key,
  value: new TextEncoder().encode(text)
})

/**
 * Decodes a depth from decimal text: -1 is recursive, 0 is direct, and higher values limit the depth. A damaged record
 * is treated as recursive, because this peer may hold the only copy of the blocks below the root.
 */
function decodeDepth (value: Uint8Array): number {
  const text = new TextDecoder().decode(value)
  return /^-?\d{1,9}$/.test(text) ? Number(text) : -1
}

function cidOf (key: string): CID | undefined {
  try {
    return CID.parse(key.slice(prefix.length))
  } catch {
    return undefined
  }
}

export interface PinRecord {
  readonly cid: CID
  readonly maxDepth: number
  readonly isIncomplete: boolean
}

export interface PinState {
  /** Undefined if the CID is not pinned. */
  readonly maxDepth: number | undefined
  /** The reason why the pin is incomplete, if it is. */
  readonly fault: string | undefined
}

export class PinRecords {
  readonly #store: Store
  readonly #deletions = { count: 0, synced: 0 }
  /** Contains the key of every pin record, and possibly other keys. Undefined until `load` has run. */
  #keys: FingerprintSet | undefined

  constructor (store: Store) {
    this.#store = store
  }

  /**
   * Loads the keys of all pin records into memory, so that `mayHave` need not query the store. Returns the number of
   * records.
   */
  async load (options: AbortOptions = {}): Promise<number> {
    const keys = new FingerprintSet()
    let count = 0
    for await (const chunk of this.#store.keys({ ...prefixRange(prefix), signal: options.signal })) {
      for (const key of chunk) keys.add(key)
      count += chunk.length
    }
    this.#keys = keys
    return count
  }

  /** Returns false only if the CID certainly has no record. Does not query the store. */
  mayHave (cid: CID): boolean {
    return this.#keys?.has(keyOf(cid)) ?? true
  }

  async get (cid: CID): Promise<PinState> {
    const [depth, fault] = await this.#store.getMany([keyOf(cid), incompleteKeyOf(cid)])
    return { maxDepth: depth && decodeDepth(depth), fault: fault && new TextDecoder().decode(fault) }
  }

  /**
   * Stores a pin record. A string `fault` marks the pin as incomplete, `null` removes the mark, and undefined leaves
   * the mark unchanged.
   */
  async put (cid: CID, maxDepth: number, fault?: string | null): Promise<void> {
    this.#keys?.add(keyOf(cid))
    const operations = [putText(keyOf(cid), String(maxDepth))]
    if (fault === null) operations.push({ type: 'del', key: incompleteKeyOf(cid) })
    else if (fault !== undefined) operations.push(putText(incompleteKeyOf(cid), fault))
    await this.#store.batch(operations)
  }

  async putRecursive (cids: readonly CID[]): Promise<void> {
    const keys = cids.map(keyOf)
    for (const key of keys) this.#keys?.add(key)
    await this.#store.batch(keys.map((key) => putText(key, '-1')))
  }

  /** Marks a pin as incomplete. Returns false if the CID is not pinned or is already marked. */
  async markIncomplete (cid: CID, reason: string): Promise<boolean> {
    const { maxDepth, fault } = await this.get(cid)
    if (maxDepth === undefined || fault !== undefined) return false
    await this.#store.batch([putText(incompleteKeyOf(cid), reason)], { sync: true })
    return true
  }

  /**
   * Deletes the pin record of a CID, and returns true if it existed. Does not access the store if the CID is known to
   * have no record.
   */
  async delete (cid: CID): Promise<boolean> {
    if (!this.mayHave(cid)) return false
    const { maxDepth, fault } = await this.get(cid)
    if (maxDepth === undefined) return false
    const keys = fault === undefined ? [keyOf(cid)] : [keyOf(cid), incompleteKeyOf(cid)]
    // The count changes twice, so that a sync during the write does not count as covering it.
    this.#deletions.count++
    await this.#store.batch(keys.map((key) => ({ type: 'del', key }))).finally(() => this.#deletions.count++)
    return true
  }

  /** Makes the deletions so far survive a power loss. One sync for each of them would make mass removals slow. */
  async syncDeletions (): Promise<void> {
    const { count, synced } = this.#deletions
    if (count === synced) return
    await this.#store.batch([{ type: 'del', key: prefix }], { sync: true })
    this.#deletions.synced = count
  }

  /** Yields the records sorted by CID string. `after` resumes an earlier listing. */
  async *all (
    { after, signal }: AbortOptions & { readonly after?: string | undefined } = {}
  ): AsyncGenerator<PinRecord> {
    const incomplete = new Set<string>()
    for await (const keys of this.#store.keys({ ...prefixRange(incompletePrefix), signal })) {
      for (const key of keys) incomplete.add(prefix + key.slice(incompletePrefix.length))
    }
    const { gte, lt } = prefixRange(prefix)
    for await (
      const chunk of this.#store.entries({ lt, signal, ...after === undefined ? { gte } : { gt: prefix + after } })
    ) {
      for (const [key, value] of chunk) {
        const cid = cidOf(key)
        if (cid !== undefined) yield { cid, maxDepth: decodeDepth(value), isIncomplete: incomplete.has(key) }
      }
    }
  }
}
