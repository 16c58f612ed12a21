/** The key-value store of a browser tab, backed by one IndexedDB object store and written by one tab at a time. */
import type { AbortOptions } from '../../src/base/component.ts'
import { StoreError } from '../../src/base/store/errors.ts'
import type { BatchOptions, Store, StoreOperation, StoreRange } from '../../src/base/store/store.ts'
import { rangeAfter } from '../../src/base/store/store.ts'
import type { DatabaseOptions, Migration } from './database.ts'
import { Database } from './database.ts'
import { GroupCommit } from './group-commit.ts'
import { committed, results } from './transaction.ts'

/** Number of entries per chunk of a range read. */
const chunkSize = 1000
/** Maximum number of operations when several batches share a transaction. */
const maxJoined = 10_000
const objectStore = 'entries'
/** Migration steps, one per version after the first. Append a step for each format change. */
const steps: readonly Migration[] = []
const none = new Uint8Array(0)

type Row = readonly [key: string, value: Uint8Array]
interface Batch {
  readonly operations: readonly StoreOperation[]
  readonly sync: boolean
}

/**
 * Opens or creates the store. By default, a batch resolves once the browser process has received it (IndexedDB
 * durability `relaxed`), and from then on it survives a reload, close or crash of the tab. A batch with the `sync`
 * option also waits for the disk (durability `strict`). Database failures are thrown as StoreError.
 */
export async function openIdbStore (name: string, options: DatabaseOptions = {}): Promise<Store> {
  return new IdbStore(await Database.open(name, [objectStore], { steps, ...options }))
}

class IdbStore implements Store {
  readonly #database: Database
  /** Batches that arrive during a write share the next transaction, which applies them atomically and in order. */
  readonly #writes = new GroupCommit<Batch, undefined>((batches) => this.#write(batches), maxJoined)
  #closed = false

  constructor (database: Database) {
    this.#database = database
  }

  async get (key: string, options?: AbortOptions): Promise<Uint8Array | undefined> {
    return (await this.getMany([key], options))[0]
  }

  async getMany (keys: readonly string[], options?: AbortOptions): Promise<ReadonlyArray<Uint8Array | undefined>> {
    return await this.#read(options, (store) => keys.map((key) => store.get(key) as IDBRequest<Uint8Array | undefined>))
  }

  async has (key: string, options?: AbortOptions): Promise<boolean> {
    return (await this.hasMany([key], options))[0] === true
  }

  async hasMany (keys: readonly string[], options?: AbortOptions): Promise<readonly boolean[]> {
    const found = await this.#read(options, (store) => keys.map((key) => store.getKey(key)))
    return found.map((key) => key !== undefined)
  }

  async batch (operations: readonly StoreOperation[], { signal, sync = false }: BatchOptions = {}): Promise<void> {
    this.#check(signal)
    if (operations.length === 0) return
    const own = operations.map((operation) =>
      operation.type === 'put' ? { ...operation, value: operation.value.slice() } : operation
    )
    await this.#writes.add({ operations: own, sync }, own.length)
  }

  entries (range: StoreRange): AsyncIterable<readonly Row[]> {
    return this.#chunks(range, true)
  }

  async *keys (range: StoreRange): AsyncGenerator<readonly string[]> {
    for await (const rows of this.#chunks(range, false)) yield rows.map(([key]) => key)
  }

  async *values (range: StoreRange): AsyncGenerator<readonly Uint8Array[]> {
    for await (const rows of this.#chunks(range, true)) yield rows.map(([, value]) => value)
  }

  async close (): Promise<void> {
    this.#closed = true
    await this.#writes.idle()
    this.#database.close()
  }

  #check (signal: AbortSignal | undefined): void {
    signal?.throwIfAborted()
    if (this.#closed) throw new StoreError('closed', 'the store is closed')
    this.#database.check()
  }

  async #read<T> (
    options: AbortOptions | undefined,
    request: (store: IDBObjectStore) => ReadonlyArray<IDBRequest<T>>
  ): Promise<readonly T[]> {
    this.#check(options?.signal)
    const transaction = this.#database.transaction(objectStore, 'readonly')
    try {
      return await results(transaction, request(transaction.objectStore(objectStore)))
    } catch (error) {
      throw this.#database.error(error)
    }
  }

  async #write (batches: readonly Batch[]): Promise<undefined[]> {
    const last = new Map<string, StoreOperation>()
    for (const { operations } of batches) for (const operation of operations) last.set(operation.key, operation)
    await this.#database.retryIfFull(async () => {
      const transaction = this.#database.transaction(
        objectStore,
        'readwrite',
        batches.some(({ sync }) => sync) ? 'strict' : 'relaxed'
      )
      let failure: unknown
      this.#database.ifLeader(transaction, () => {
        try {
          this.#request(transaction, last)
        } catch (error) {
          failure = error
          // Aborts the transaction so that the requests made before the error are not committed.
          transaction.abort()
        }
      })
      await committed(transaction).catch((error: unknown) => {
        throw failure ?? error
      })
    })
    return batches.map(() => undefined)
  }

  #request (transaction: IDBTransaction, operations: ReadonlyMap<string, StoreOperation>): void {
    const store = transaction.objectStore(objectStore)
    for (const operation of operations.values()) {
      if (operation.type === 'put') store.put(operation.value, operation.key)
      else store.delete(operation.key)
    }
    transaction.commit()
  }

  async *#chunks (range: StoreRange, withValues: boolean): AsyncGenerator<readonly Row[]> {
    let left = range.limit ?? Infinity
    for (let rest = range; left > 0;) {
      this.#check(range.signal)
      const keys = keyRange(rest)
      if (keys === undefined) return
      const count = Math.min(chunkSize, left)
      const rows = await this.#readRows(keys, count, range.reverse ?? false, withValues)
      const last = rows.at(-1)
      if (last === undefined) return
      yield rows
      if (rows.length < count) return
      left -= count
      rest = rangeAfter(rest, last[0])
    }
  }

  async #readRows (
    range: IDBKeyRange | null,
    count: number,
    reverse: boolean,
    withValues: boolean
  ): Promise<readonly Row[]> {
    const transaction = this.#database.transaction(objectStore, 'readonly')
    try {
      const store = transaction.objectStore(objectStore)
      if (reverse) return await backwards(transaction, store, range, count)
      const keys = store.getAllKeys(range, count) as IDBRequest<string[]>
      const values = withValues ? store.getAll(range, count) as IDBRequest<Uint8Array[]> : undefined
      await results<IDBRequest>(transaction, values === undefined ? [keys] : [keys, values])
      return keys.result.map((key, index) => [key, values?.result[index] ?? none] as const)
    } catch (error) {
      throw this.#database.error(error)
    }
  }
}

/** Converts a range to an IDBKeyRange. Returns `null` for an unbounded range and undefined for an empty one. */
function keyRange ({ gte, gt, lt }: StoreRange): IDBKeyRange | null | undefined {
  const isOpen = gt !== undefined && (gte === undefined || gt >= gte)
  const lower = isOpen ? gt : gte
  if (lower !== undefined && lt !== undefined) {
    return lower < lt ? IDBKeyRange.bound(lower, lt, isOpen, true) : undefined
  }
  if (lower !== undefined) return IDBKeyRange.lowerBound(lower, isOpen)
  return lt !== undefined ? IDBKeyRange.upperBound(lt, true) : null
}

async function backwards (
  transaction: IDBTransaction,
  store: IDBObjectStore,
  ahead: IDBKeyRange | null,
  count: number
): Promise<readonly Row[]> {
  const rows: Row[] = []
  const request = store.openCursor(ahead, 'prev')
  request.onsuccess = () => {
    const cursor = request.result
    if (cursor === null) return
    rows.push([cursor.key as string, cursor.value as Uint8Array])
    if (rows.length < count) cursor.continue()
  }
  await committed(transaction)
  return rows
}
