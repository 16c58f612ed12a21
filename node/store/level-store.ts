/** The on-disk store, backed by LevelDB. Only one process can open it at a time. */
import { ClassicLevel } from 'classic-level'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { AbortOptions } from '../../src/base/component.ts'
import { StoreError } from '../../src/base/store/errors.ts'
import type { BatchOptions, Store, StoreOperation, StoreRange } from '../../src/base/store/store.ts'
import { prefixRange, rangeAfter } from '../../src/base/store/store.ts'
import { chownToFolder, makeFolder } from '../system/chown.ts'
import { flushDrive } from './disk-flush.ts'
import { GroupedGets } from './grouped-gets.ts'
import { diagnose } from './level-diagnosis.ts'
import { openError, useError } from './level-errors.ts'
import {
  checkFolder,
  checkFreeSpace,
  hasDamagedLog,
  type Loss,
  markClosed,
  markOpen,
  namesIn,
  needsCheck,
  reportsDrops
} from './level-folder.ts'
import { checkTables } from './level-repair.ts'
import { finishReplacing, isStoreFile } from './replace-store.ts'
import { type Chunked, ShortLived } from './short-lived.ts'

export interface LevelStoreOptions {
  /** Fsync every batch, so that it also survives a power loss. @default false */
  readonly sync?: boolean | undefined
  /** Bytes of uncompressed blocks kept in memory. @default 16 MiB */
  readonly cacheSize?: number | undefined
  /** Bytes of writes collected before they go to a sorted file. @default 16 MiB */
  readonly writeBufferSize?: number | undefined
  /**
   * Whether to verify the checksums of all tables before opening. LevelDB itself returns damaged values without an
   * error.
   * @default false
   */
  readonly verifiesTables?: boolean | undefined
  /** Frees space when the disk is full. The failed open or write is then retried once. @default no retry */
  readonly onFull?: (() => Promise<void>) | undefined
}

type Database = ClassicLevel<string, Uint8Array>

/** Maximum number of items in one chunk of a range read. */
const chunkSize = 1000
/** Maximum bytes in one chunk of a range read. The default of 16 KiB would limit chunks to a few dozen items. */
const highWaterMarkBytes = 1 << 20
/**
 * Maximum number of open tables. LevelDB memory-maps each one (2 MiB), so its default of 1000 would map a whole store
 * of millions of pins.
 */
const maxOpenFiles = 100

/** Opens or creates the store in `folder`. Throws StoreError if it is locked or damaged, or the disk is full. */
export async function openLevelStore (folder: string, options: LevelStoreOptions = {}): Promise<Store> {
  return await retryIfFull(options, async () => await openOnce(folder, options))
}

/** Throws if this system has no LevelDB binary. Touches no file, because the database is closed before it opens. */
export async function requireLevelBinary (folder: string): Promise<void> {
  await new ClassicLevel(folder, { createIfMissing: false }).close()
}

async function retryIfFull<T> ({ onFull }: LevelStoreOptions, write: () => Promise<T>): Promise<T> {
  try {
    return await write()
  } catch (error) {
    if (onFull === undefined || !(error instanceof StoreError && error.reason === 'full')) throw error
    await onFull()
    return await write()
  }
}

async function openOnce (folder: string, options: LevelStoreOptions): Promise<Store> {
  let loss: Loss | undefined
  try {
    await finishReplacing(folder)
    await checkFolder(folder)
    if (options.verifiesTables === true) await checkTables(folder)
    if (await hasDamagedLog(folder)) loss = 'dropped'
    else if (await needsCheck(folder)) loss = 'gaps'
    await makeFolder(folder)
  } catch (error) {
    throw openError(folder, error)
  }
  const database: Database = new ClassicLevel(folder, {
    keyEncoding: 'utf8',
    valueEncoding: 'view',
    cacheSize: options.cacheSize ?? 16 << 20,
    writeBufferSize: options.writeBufferSize ?? 16 << 20,
    maxOpenFiles
  })
  try {
    await database.open()
    await chownStore(folder)
    if (await reportsDrops(folder)) loss = 'dropped'
    await markOpen(folder, loss)
    return new LevelStore(folder, database, options, loss !== undefined)
  } catch (error) {
    await database.close()
    throw openError(folder, await diagnose(folder, error))
  }
}

/** Sets the owner of the store's files. LevelDB creates new files on every open, and more while it runs. */
const chownStore = async (folder: string): Promise<void> => {
  await chownToFolder(folder, (await namesIn(folder)).filter(isStoreFile))
}

class LevelStore implements Store {
  readonly mayHaveGaps: boolean
  readonly #folder: string
  readonly #database: Database
  readonly #gets: GroupedGets<string, Uint8Array | undefined>
  readonly #options: LevelStoreOptions
  /** One promise for each open iterator, which resolves when that iterator has closed. */
  readonly #openIterators = new Set<Promise<void>>()
  /** `#written` counts the batches written so far. `#synced` counts how many of them are known to be on disk. */
  #written = 0
  #synced = 0
  /**
   * Number of batches that contained deletions. A range read switches to a new iterator whenever this number changes.
   */
  #removals = 0
  /**
   * True after a failed write. The log may end in a partial record, and LevelDB would lose anything written after it.
   */
  #broken = false
  readonly #tasks = new TaskGroup()
  #closed = false

  constructor (folder: string, database: Database, options: LevelStoreOptions, mayHaveGaps: boolean) {
    this.#folder = folder
    this.#database = database
    this.#gets = new GroupedGets((key) => database.getSync(key), (keys) => database.getMany(keys))
    this.#options = options
    this.mayHaveGaps = mayHaveGaps
  }

  async get (key: string, options?: AbortOptions): Promise<Uint8Array | undefined> {
    options?.signal?.throwIfAborted()
    return await this.#run(() => this.#gets.get(key))
  }

  async getMany (keys: readonly string[], options?: AbortOptions): Promise<ReadonlyArray<Uint8Array | undefined>> {
    options?.signal?.throwIfAborted()
    return await this.#run(() => this.#database.getMany([...keys]))
  }

  async has (key: string, options?: AbortOptions): Promise<boolean> {
    options?.signal?.throwIfAborted()
    return await this.#run(() => this.#database.has(key))
  }

  async hasMany (keys: readonly string[], options?: AbortOptions): Promise<readonly boolean[]> {
    options?.signal?.throwIfAborted()
    return await this.#run(() => this.#database.hasMany([...keys]))
  }

  async batch (operations: readonly StoreOperation[], options: BatchOptions = {}): Promise<void> {
    options.signal?.throwIfAborted()
    if (operations.length === 0) return
    const sync = options.sync ?? this.#options.sync ?? false
    await retryIfFull(this.#options, async () => await this.#write(operations, sync))
  }

  async #write (operations: readonly StoreOperation[], sync: boolean): Promise<void> {
    await this.mend()
    await this.#run(async () => {
      try {
        const serial = ++this.#written
        if (operations.some(({ type }) => type === 'del')) this.#removals++
        // Pass options only if necessary, because the library copies them into every operation.
        if (!sync) return await this.#database.batch([...operations])
        await this.#database.batch([...operations], { sync })
        await flushDrive(this.#folder)
        this.#synced = Math.max(this.#synced, serial)
      } catch (error) {
        this.#broken = true
        throw await diagnose(this.#folder, error)
      }
    })
  }

  /**
   * Reopens LevelDB after a failed write, once there is enough free space, so that it starts a new log. Reads keep
   * working until then.
   */
  async mend (): Promise<void> {
    if (!this.#broken || this.#closed) return
    await this.#tasks.singleFlight(
      'reopen',
      async () => await retryIfFull(this.#options, async () => await this.#reopen())
    )
  }

  async compact (prefix: string): Promise<void> {
    const { gte, lt } = prefixRange(prefix)
    await this.#run(async () => {
      const compactTo = async (end: string): Promise<void> => {
        // Wait for the open iterators, because they keep deleted values and replaced files on disk.
        await Promise.all(this.#openIterators)
        await this.#database.compactRange(gte, end)
      }
      // A compaction can write LevelDB's log straight to a table in the deepest level. LevelDB rewrites such a table
      // only when the keys of a newer table overlap it. So flush the log first, and then force an overlap by deleting a
      // key at each end of the range.
      await compactTo(gte)
      await this.#database.batch([gte, `${gte}\x7f`].map((key) => ({ type: 'del', key })))
      await compactTo(lt)
      await compactTo(gte)
    })
  }

  async #reopen (): Promise<void> {
    try {
      await checkFreeSpace(this.#folder)
      // Write a file before closing the database, so that a read-only disk fails here and the database stays open. On
      // such a disk, a closed database could not be opened again, even for reading.
      await markOpen(this.#folder, this.mayHaveGaps ? 'gaps' : undefined)
      await yieldToEventLoop() // Let reads that are already queued run before the database closes.
      await this.#database.close()
      await this.#database.open()
      this.#broken = false
    } catch (error) {
      throw openError(this.#folder, await diagnose(this.#folder, error))
    }
  }

  entries (range: StoreRange): AsyncIterable<ReadonlyArray<readonly [key: string, value: Uint8Array]>> {
    return this.#chunks(range, (bounds) => this.#database.iterator(bounds), ([key]) => key)
  }

  keys (range: StoreRange): AsyncIterable<readonly string[]> {
    return this.#chunks(range, (bounds) => this.#database.keys(bounds), (key) => key)
  }

  async *values (range: StoreRange): AsyncGenerator<readonly Uint8Array[]> {
    for await (const chunk of this.entries(range)) yield chunk.map(([, value]) => value)
  }

  async close (): Promise<void> {
    if (this.#closed) return
    await this.#tasks.idle()
    this.#closed = true
    await yieldToEventLoop()
    // Sync before removing the marker file, so that the store is never marked as cleanly closed while batches are not
    // yet on disk.
    const isClean = !this.#broken
      && (this.#synced === this.#written
        || await this.#database.batch([{ type: 'del', key: '\0' }], { sync: true }).then(async () =>
          await flushDrive(this.#folder)
        ).then(() => true, () => false))
    await this.#database.close()
    await chownStore(this.#folder)
    if (isClean) await markClosed(this.#folder)
  }

  async *#chunks<T> (
    range: StoreRange,
    open: (bounds: Bounds) => Chunked<T>,
    keyOf: (item: T) => string
  ): AsyncGenerator<readonly T[]> {
    let left = range.limit ?? Infinity
    for (let rest = range; left > 0;) {
      const removals = this.#removals
      const iterator = await this.#run(async () => new ShortLived(open(boundsOf(rest))))
      this.#openIterators.add(iterator.closed)
      try {
        while (removals === this.#removals) {
          range.signal?.throwIfAborted()
          const items = await this.#run(async () => await iterator.next(Math.min(left, chunkSize)))
          if (items === undefined) break
          const last = items.at(-1)
          if (last === undefined) return
          yield items
          left -= items.length
          if (left <= 0) return
          rest = rangeAfter(rest, keyOf(last))
        }
      } finally {
        await iterator.close()
        this.#openIterators.delete(iterator.closed)
      }
    }
  }

  async #run<T> (work: () => Promise<T>): Promise<T> {
    try {
      await this.#tasks.idle()
      // Try again if the last attempt to reopen the database failed.
      if (this.#broken && this.#database.status !== 'open') await this.mend()
      return await work()
    } catch (error) {
      throw useError(this.#folder, error, !this.#closed)
    }
  }
}

interface Bounds {
  readonly gte?: string
  readonly gt?: string
  readonly lt?: string
  readonly reverse?: boolean
  readonly highWaterMarkBytes: number
}

const boundsOf = ({ gte, gt, lt, reverse }: StoreRange): Bounds => ({
  highWaterMarkBytes,
  ...gte === undefined ? {} : { gte },
  ...gt === undefined ? {} : { gt },
  ...lt === undefined ? {} : { lt },
  ...reverse === undefined ? {} : { reverse }
})
