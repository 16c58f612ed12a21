/**
 * Stores blocks in IndexedDB. Concurrent writes are grouped into one transaction, and so are concurrent reads. The
 * count of stored bytes is updated in the same transaction as the blocks. `put` verifies each block by reading it back
 * before it resolves. Keys have the form `<blockKey>.<size in bytes>`, so sizes are known without reading the blocks.
 */
import { base32 } from 'multiformats/bases/base32'
import { equals } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { decode } from 'multiformats/hashes/digest'
import type { ComponentLogger, Logger } from '../../src/base/component.ts'
import { silentLogger } from '../../src/base/component.ts'
import { StoreError } from '../../src/base/store/errors.ts'
import type { BlockStorage, DamageHandler } from '../../src/content/ipfs/embedded/block-storage.ts'
import { blockKey, matchesCid } from '../../src/model/blocks/block.ts'
import type { Block } from '../../src/model/blocks/connector.ts'
import { StorageFullError } from '../../src/model/blocks/errors.ts'
import { StorageBudget } from './budget.ts'
import type { DatabaseOptions, Migration } from './database.ts'
import { Database } from './database.ts'
import { GroupCommit } from './group-commit.ts'
import type { QuotaEstimate } from './quota.ts'
import { estimateQuota } from './quota.ts'
import { Reserve } from './reserve.ts'
import { committed, results, settled, unreadable } from './transaction.ts'
import type { Change, Outcome } from './write-plan.ts'
import { sizeOf, WritePlan } from './write-plan.ts'

export interface IdbBlocksOptions extends Omit<DatabaseOptions, 'makeRoom'> {
  /** Maximum bytes of blocks, capped by the browser's quota. @default half of the browser's quota */
  readonly storageMax?: bigint | undefined
  /** Returns the browser's quota estimate. @default navigator.storage */
  readonly room?: (() => Promise<QuotaEstimate | undefined>) | undefined
  /**
   * Frees space when a block does not fit, and returns true if the write should be retried. `isFirst` is true after the
   * first failed attempt to write that block.
   * @default the write fails
   */
  readonly makeRoom?: ((isFirst: boolean) => Promise<boolean>) | undefined
  readonly logger?: ComponentLogger | undefined
}

export interface IdbBlockStorage extends BlockStorage {
  /** Frees the space reserved for non-content data. Returns true if space may now be available. */
  readonly freeReserve: () => Promise<boolean>
}

/** Opens or creates the block storage. Once `put` resolves, a block survives a close, crash or reload of the tab. */
export async function openIdbBlocks (
  name: string,
  { makeRoom, ...options }: IdbBlocksOptions = {}
): Promise<IdbBlockStorage> {
  const reserve = new Reserve(countStore)
  const database = await Database.open(name, [blockStore, countStore], {
    steps,
    ...options,
    makeRoom: (opened) => reserve.free(opened)
  })
  const budget = new StorageBudget({
    storageMax: options.storageMax,
    room: options.room ?? estimateQuota,
    now: () => Date.now()
  })
  const blocks = new IdbBlocks(
    { database, budget, reserve, makeRoom },
    (options.logger ?? silentLogger).forComponent('helia')
  )
  try {
    await blocks.load()
  } catch (error) {
    database.close()
    throw error
  }
  return blocks
}

const blockStore = 'blocks'
const countStore = 'counts'
const usedKey = 'bytes'
/** Migration steps, one per version after the first. Append a step for each format change. */
const steps: readonly Migration[] = []
/** The maximum bytes per write transaction, blocks per read transaction, and keys per page of a listing. */
const writeLimit = 16 * 1024 * 1024
const readLimit = 64
const listLimit = 1000

/** The result of reading a block. Undefined if the block does not exist. */
type Found = Uint8Array | typeof unreadable | undefined

/** Returns the key range that matches a block's stored key, regardless of its size suffix. */
const stored = (key: string): IDBKeyRange => IDBKeyRange.bound(`${key}.`, `${key}/`, false, true)

interface BlocksComponents extends Pick<IdbBlocksOptions, 'makeRoom'> {
  readonly database: Database
  readonly budget: StorageBudget
  readonly reserve: Reserve
}

class IdbBlocks implements IdbBlockStorage {
  readonly #database: Database
  readonly #budget: StorageBudget
  readonly #reserve: Reserve
  readonly #makeRoom: IdbBlocksOptions['makeRoom']
  readonly #log: Logger
  readonly #changes = new GroupCommit<Change, Outcome>((changes) => this.#change(changes), writeLimit)
  readonly #reads = new GroupCommit<string, Found>((keys) => this.#read(keys), readLimit)
  #onDamage: DamageHandler = (remove) => remove()
  #used = 0
  #closing: Promise<void> | undefined

  constructor ({ database, budget, reserve, makeRoom }: BlocksComponents, log: Logger) {
    this.#database = database
    this.#budget = budget
    this.#reserve = reserve
    this.#makeRoom = makeRoom
    this.#log = log
  }

  get storageMax (): bigint {
    return BigInt(Math.floor(this.#budget.limit(this.#used)))
  }

  async load (): Promise<void> {
    const [[used]] = await Promise.all([
      this.#query(countStore, (store) => {
        this.#reserve.find(store)
        return [store.get(usedKey) as IDBRequest<number | undefined>]
      }),
      this.#budget.refresh()
    ])
    this.#used = used ?? await this.#count()
  }

  async #count (): Promise<number> {
    let used = 0
    for await (const key of this.#keys()) used += sizeOf(key)
    return used
  }

  onDamage (handler: DamageHandler): void {
    this.#onDamage = handler
  }

  async get (cid: CID): Promise<Uint8Array | undefined> {
    this.#check()
    const key = blockKey(cid)
    const bytes = await this.#reads.add(key, 1)
    if (bytes === undefined) return undefined
    if (bytes !== unreadable && await matchesCid(cid, bytes)) return bytes
    await this.#onDamage(async () => {
      if (await this.#changes.add({ type: 'check', key, cid }, 0) === true) {
        this.#log.warn('removed the corrupt block %s', cid)
      }
    })
    return undefined
  }

  async has (cid: CID): Promise<boolean> {
    this.#check()
    const [key] = await this.#query(blockStore, (store) => [store.getKey(stored(blockKey(cid)))])
    return key !== undefined
  }

  async put ({ cid, bytes }: Block): Promise<void> {
    for (let isFirst = true;; isFirst = false) {
      this.#check()
      try {
        const outcome = await this.#changes.add({ type: 'put', key: blockKey(cid), bytes }, bytes.length)
        if (outcome instanceof StorageFullError) throw outcome
        return
      } catch (error) {
        if (!(error instanceof StorageFullError) || await this.#makeRoom?.(isFirst) !== true) throw error
      }
    }
  }

  async freeReserve (): Promise<boolean> {
    return await this.#reserve.free(this.#database)
  }

  async delete (cid: CID): Promise<boolean> {
    this.#check()
    return await this.#changes.add({ type: 'delete', key: blockKey(cid) }, 0) === true
  }

  async *all (): AsyncGenerator<CID> {
    for await (const key of this.#keys()) {
      yield CID.createV1(raw.code, decode(base32.decode(key.slice(0, key.indexOf('.')))))
    }
  }

  async *#keys (): AsyncGenerator<string> {
    let after = ''
    for (;;) {
      this.#check()
      const [keys = []] = await this.#query(
        blockStore,
        (store) => [store.getAllKeys(IDBKeyRange.lowerBound(after, true), listLimit) as IDBRequest<string[]>]
      )
      yield* keys
      after = keys.at(-1) ?? after
      if (keys.length < listLimit) return
    }
  }

  async size (): Promise<bigint> {
    return BigInt(this.#used)
  }

  async close (): Promise<void> {
    this.#closing ??= this.#close()
    await this.#closing
  }

  async #close (): Promise<void> {
    await Promise.all([this.#changes.idle(), this.#reads.idle()])
    this.#database.close()
  }

  #check (): void {
    if (this.#closing !== undefined) throw new StoreError('closed', 'the block storage is closed')
    this.#database.check()
  }

  async #query<R extends IDBRequest> (
    store: string,
    request: (store: IDBObjectStore) => readonly R[]
  ): Promise<Array<R['result']>> {
    const transaction = this.#database.transaction(store, 'readonly')
    try {
      return await results(transaction, request(transaction.objectStore(store)))
    } catch (error) {
      throw this.#database.error(error)
    }
  }

  async #read (keys: readonly string[]): Promise<readonly Found[]> {
    const transaction = this.#database.transaction(blockStore, 'readonly')
    const store = transaction.objectStore(blockStore)
    try {
      return await settled(transaction, keys.map((key) => store.get(stored(key)) as IDBRequest<Uint8Array | undefined>))
    } catch (error) {
      throw this.#database.error(error)
    }
  }

  /** Applies a group of changes atomically. No other changes run concurrently. */
  async #change (changes: readonly Change[]): Promise<readonly Outcome[]> {
    const adding = changes.reduce((sum, change) => sum + (change.type === 'put' ? change.bytes.length : 0), 0)
    if (adding > 0) await this.#budget.prepare(this.#used, adding)
    const broken = await this.#broken(changes)
    const outcomes = await this.#write(changes, broken).catch(async (error: unknown) => {
      if (adding > 0 || !(error instanceof StorageFullError)) throw error
      // Retry without updating the stored byte count, so that the transaction only deletes. When storage is full, the
      // browser rejects transactions that write but accepts those that only delete.
      return await this.#write(changes, broken, true)
    })
    const unverified = await this.#unverified(changes, outcomes)
    if (unverified.size === 0) return outcomes
    this.#log.warn('rewriting %d blocks that failed verification after being written', unverified.size)
    const again = await this.#write(
      changes.filter(({ type, key }) => type === 'put' && unverified.has(key)),
      unverified
    )
    if (again.some((outcome) => outcome !== true) || (await this.#unverified(changes, outcomes)).size > 0) {
      throw new StoreError(
        'damaged',
        `the database ${this.#database.name} is damaged: written blocks do not read back correctly`
      )
    }
    return outcomes
  }

  /** Verifies the block of each change whose type is `check`, and returns the keys of the corrupt blocks. */
  async #broken (changes: readonly Change[]): Promise<ReadonlySet<string>> {
    const checks = changes.filter((change) => change.type === 'check')
    if (checks.length === 0) return new Set()
    const found = await this.#read(checks.map(({ key }) => key))
    const intact = await Promise.all(checks.map(async ({ cid }, index) => {
      const bytes = found[index]
      return bytes === undefined || (bytes !== unreadable && await matchesCid(cid, bytes))
    }))
    return new Set(checks.filter((_, index) => intact[index] === false).map(({ key }) => key))
  }

  /**
   * Deletes the blocks in `broken` and applies the changes, all in one transaction. If `uncounted` is true, deletes the
   * stored byte count instead of updating it. The next change or the next startup restores the count.
   */
  async #write (
    changes: readonly Change[],
    broken: ReadonlySet<string>,
    uncounted = false
  ): Promise<readonly Outcome[]> {
    const limit = this.#budget.limit(this.#used)
    let outcomes: readonly Outcome[] = []
    let used = this.#used
    let reserves = false
    let failure: unknown
    const transaction = this.#database.transaction([blockStore, countStore], 'readwrite')
    const blocks = transaction.objectStore(blockStore)
    const prior = new Map(changes.map(({ key }) => [key, blocks.getKey(stored(key)) as IDBRequest<string | undefined>]))
    const count = transaction.objectStore(countStore).get(usedKey) as IDBRequest<number | undefined>
    this.#database.ifLeader(transaction, () => {
      try {
        const plan = new WritePlan(
          blocks,
          new Map([...prior].map(([key, { result }]) => [key, result])),
          count.result ?? this.#used,
          limit
        )
        outcomes = plan.apply(changes, broken)
        used = plan.used
        if (uncounted) transaction.objectStore(countStore).delete(usedKey)
        else transaction.objectStore(countStore).put(used, usedKey)
        reserves = used > this.#used && !this.#reserve.exists
        if (reserves) this.#reserve.put(transaction, this.#budget.quota)
        transaction.commit()
      } catch (error) {
        failure = error
        transaction.abort()
      }
    })
    try {
      await committed(transaction)
    } catch (error) {
      const mapped = this.#database.error(failure ?? error)
      const isFull = mapped instanceof StoreError && mapped.reason === 'full'
      if (isFull) {
        await this.#reserve.refused(this.#database).catch((cause: unknown) => {
          this.#log.debug('could not release the quota used by a rejected write: %s', cause)
        })
      }
      const isTight = isFull && reserves && this.#used === 0
      if (isTight && this.#reserve.shrink()) return await this.#write(changes, broken, uncounted)
      throw this.#refused(mapped)
    }
    this.#reserve.exists ||= reserves
    this.#budget.wrote(used - this.#used)
    this.#used = used
    return outcomes
  }

  #refused (error: Error): Error {
    if (!(error instanceof StoreError) || error.reason !== 'full') return error
    this.#budget.exhausted()
    return new StorageFullError(BigInt(this.#used), this.storageMax)
  }

  /** Returns the keys of written blocks that do not read back correctly. */
  async #unverified (changes: readonly Change[], outcomes: readonly Outcome[]): Promise<ReadonlySet<string>> {
    const last = new Map<string, Uint8Array>()
    for (const [index, change] of changes.entries()) {
      if (change.type === 'put' && typeof outcomes[index] === 'boolean') last.set(change.key, change.bytes)
      else if (change.type === 'delete') last.delete(change.key)
    }
    const keys = [...last.keys()]
    if (keys.length === 0) return new Set()
    const found = await this.#read(keys)
    return new Set(keys.filter((key, index) => {
      const read = found[index]
      const written = last.get(key)
      return read === undefined || read === unreadable || written === undefined || !equals(read, written)
    }))
  }
}
