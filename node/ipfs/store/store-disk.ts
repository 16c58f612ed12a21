/**
 * Keeps the pin records and the blocks of the embedded store open while their disk is present. Without the disk, every
 * operation rejects with the cause. The store is reopened when the disk returns, or when `store accept` approves a
 * replacement.
 */
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { AbortOptions, Logger } from '../../../src/base/component.ts'
import { errorText } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { type BlockStorage, type DamageHandler, storedBlock } from '../../../src/content/ipfs/embedded/block-storage.ts'
import type { ScanProgress } from '../packs/audit.ts'
import { IndexDamagedError } from '../packs/pack-index.ts'
import type { StoreFolders, StoreFormat } from './layout.ts'
import { type OpenStore, openStore, type OpenStoreOptions } from './open-store.ts'
import { Reserves } from './reserves.ts'
import { WrongDiskError } from './store-id.ts'

/** Interval in ms at which the disk is checked. */
const pollInterval = 2000
/**
 * The maximum number of pack bytes that are scanned during startup. A longer scan runs in the background. Recovering
 * from a crash needs less than this.
 */
const maxScanAtStart = 64 << 20

export interface StoreDiskOptions extends Pick<OpenStoreOptions, 'letDisksSleep'> {
  /** Storage limit in bytes. @default 10 GB */
  readonly storageMax?: bigint | undefined
  /** Whether acknowledged data must survive a power loss, and not only a killed process. @default true */
  readonly sync?: boolean | undefined
  /** The format of a new store. @default that of `ipfs_connector.helia.format` */
  readonly format?: StoreFormat | undefined
  /** The reserved disk space to release when a disk fills up. @default reserves for the store's own databases only */
  readonly reserves?: Reserves | undefined
}

class RebuildingError extends Error {
  override name = 'RebuildingError'
  constructor (folder: string, done: number, total: number) {
    super(`${folder} is unavailable until its index is rebuilt: ${Math.floor(100 * done / total)}% done`)
  }
}

type Load = (options?: AbortOptions) => Promise<void>

export class StoreDisk {
  /** Called when the store may have more space, or blocks that were missing, for example on an added disk. */
  onGrowth: (() => void) | undefined
  readonly #folders: StoreFolders
  readonly #log: Logger
  readonly #options: StoreDiskOptions
  readonly #reserves: Reserves
  readonly #tasks: TaskGroup
  #storageMax: bigint
  #opened: OpenStore | undefined
  /**
   * The reason why the store cannot be used. It stays set while the store is being reopened, when reads already work
   * but writes do not.
   */
  #failure: Error | undefined
  #onDamage: DamageHandler = (remove) => remove()

  readonly store: Store = {
    get: async (...args) => await this.#readable.records.get(...args),
    getMany: async (...args) => await this.#readable.records.getMany(...args),
    has: async (...args) => await this.#readable.records.has(...args),
    hasMany: async (...args) => await this.#readable.records.hasMany(...args),
    batch: async (...args) => await this.#writable.records.batch(...args),
    entries: (range) => this.#readable.records.entries(range),
    keys: (range) => this.#readable.records.keys(range),
    values: (range) => this.#readable.records.values(range),
    close: async () => await this.close()
  }

  readonly storage: BlockStorage & { storageMax: bigint } = Object.defineProperty(
    {
      storageMax: 0n,
      get: async (cid) => await this.#readable.blocks.get(cid),
      getServed: async (cid) => await storedBlock(this.#readable.blocks, cid, { isServed: true }),
      getServedRun: async (run) => await this.#readable.blocks.getServedRun?.(run),
      has: async (cid) => await this.#readable.blocks.has(cid),
      peek: async (cid) => await this.#readable.blocks.peek(cid),
      peekDamaged: async (cid) => await this.#readable.blocks.peekDamaged(cid),
      hasAtomicBlocks: () => this.#readable.blocks.hasAtomicBlocks?.() === true,
      isInDoubt: () => this.#readable.blocks.isInDoubt?.() === true,
      purgeOnly: async (erased) => {
        const { blocks } = this.#writable
        await (blocks.purgeOnly?.(erased) ?? blocks.purge())
      },
      purge: async () => await this.#writable.blocks.purge(),
      all: () => this.#writable.blocks.all(),
      put: async (block) => await this.#writable.blocks.put(block),
      reuse: async (cid) => await this.#writable.blocks.reuse(cid),
      audit: async (options) => await this.#writable.blocks.audit?.(options),
      compact: async (options) => await this.#writable.blocks.compact?.(options),
      delete: async (cid) => await this.#writable.blocks.delete(cid),
      sync: async () => await this.#writable.blocks.sync(),
      beginWrites: () => this.#writable.blocks.beginWrites(),
      check: async () => await this.#writable.blocks.check(),
      size: async () => await this.#writable.blocks.size(),
      diskFree: async () => {
        const { blocks, databaseFailure } = this.#writable
        const failure = databaseFailure()
        if (failure !== undefined) throw failure
        return await blocks.diskFree()
      },
      onDamage: (handler) => void (this.#onDamage = handler),
      close: async () => await this.close()
    } satisfies BlockStorage,
    'storageMax',
    {
      get: () => this.#storageMax,
      set: (bytes: bigint) => {
        this.#storageMax = bytes
        if (this.#opened !== undefined) this.#opened.blocks.storageMax = bytes
      }
    }
  )

  /** Holds the open store after its disk was lost, until that store has been closed. */
  #lost: OpenStore | undefined

  constructor (folders: StoreFolders, log: Logger, options: StoreDiskOptions) {
    this.#folders = folders
    this.#log = log
    this.#tasks = new TaskGroup({ log }, 'debug')
    this.#storageMax = options.storageMax ?? 10_000_000_000n
    this.#options = options
    this.#reserves = options.reserves ?? new Reserves(folders.store)
  }

  /** Describes the problems that need the operator's attention, although the store still works. */
  problems (): readonly string[] {
    return this.#opened?.problems() ?? []
  }

  get hasDisk (): boolean {
    return this.#isOpen || this.#failure instanceof RebuildingError
  }

  get #isOpen (): boolean {
    return this.#opened !== undefined
  }

  get #readable (): OpenStore {
    if (this.#opened === undefined) throw this.#failure ?? new Error('the store is not open')
    return this.#opened
  }

  get #writable (): OpenStore {
    if (this.#failure !== undefined) throw this.#failure
    return this.#readable
  }

  /** Opens the store. If its disk is missing or different, or if it needs a long scan, `watch` opens it later. */
  async open (): Promise<void> {
    await this.#open((done, total) => {
      if (total > maxScanAtStart) throw new RebuildingError(this.#folders.store, done, total)
    }).catch((error: unknown) => {
      if (!(error instanceof WrongDiskError || error instanceof RebuildingError)) throw error
      this.#failure = error
    })
  }

  /** Watches the disk in the background. Calls `load` now if the store is open, and each time that it is reopened. */
  async watch (load: Load, options?: AbortOptions): Promise<void> {
    if (this.#isOpen) await load(options)
    if (this.#tasks.taskCount > 0) return
    this.#tasks.repeat('the store check', pollInterval, async () => {
      await (this.#opened?.poll() ?? this.#reopen(load))
    })
  }

  async unwatch (): Promise<void> {
    await this.#tasks.stop()
  }

  async close (): Promise<void> {
    await this.#closeLost()
    if (this.#opened !== undefined) await this.#opened.close()
  }

  async #closeLost (): Promise<void> {
    const lost = this.#lost
    this.#lost = undefined
    if (lost === undefined) return
    await lost.close().catch((error: unknown) => this.#log.debug('failed to close the store: %s', errorText(error)))
  }

  async #reopen (load: Load): Promise<void> {
    await this.#closeLost()
    try {
      await this.#open((done, total) => void (this.#failure = new RebuildingError(this.#folders.store, done, total)))
      await load(this.#tasks)
    } catch (error) {
      throw this.#lose(error)
    }
    if (!this.#isOpen) return
    this.#failure = undefined
    this.#log.warn('the store in %s is available again', this.#folders.store)
  }

  #lose (cause: unknown): Error {
    this.#lost ??= this.#opened
    this.#opened = undefined
    return this.#failure = cause instanceof WrongDiskError || cause instanceof IndexDamagedError
      ? cause
      : new Error(`cannot use ${this.#folders.store}: ${errorText(cause)}. Check its disk`, { cause })
  }

  async #open (onProgress: ScanProgress): Promise<void> {
    let failure: Error | undefined
    const opened = await openStore(
      {
        folders: this.#folders,
        reserves: this.#reserves,
        log: this.#log,
        onGrowth: () => this.onGrowth?.(),
        lose: (cause) => failure ??= this.#lose(cause)
      },
      { ...this.#options, storageMax: this.#storageMax, signal: this.#tasks.signal, onProgress }
    )
    // Set the storage limit again, because it may have changed during a long scan.
    opened.blocks.storageMax = this.#storageMax
    opened.blocks.onDamage(async (remove) => await this.#onDamage(remove))
    this.#opened = opened
  }
}
