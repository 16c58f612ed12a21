/**
 * Keeps the pin records and the blocks of the embedded store open while their disk is present. Without the disk, every
 * operation rejects with the cause. They are opened again when the disk returns or is accepted.
 */
import { TaskGroup } from '../../src/async/task-group.ts'
import type { AbortOptions, Logger } from '../../src/component.ts'
import { errorText } from '../../src/component.ts'
import type { BlockStorage, DamageHandler } from '../../src/ipfs/embedded/block-storage.ts'
import { schedulePinCheck } from '../../src/ipfs/embedded/pin-check.ts'
import type { Store } from '../../src/store/store.ts'
import { openLevelStore } from '../store/level-store.ts'
import { lacksDescriptors } from '../system/files.ts'
import { FileBlocks } from './file-blocks.ts'
import { blocksFolder, pinsFolder } from './pins-folder.ts'
import { passesSpotCheck } from './spot-check.ts'
import type { Identified, StoreFolders } from './store-id.ts'
import { assignId, identify, rememberId, requireId, WrongDiskError } from './store-id.ts'
import { forgetSize } from './used-space.ts'

/** Interval in ms at which the disk is checked. */
const pollInterval = 2000

export interface StoreDiskOptions {
  readonly storageMax?: bigint | undefined
  readonly sync?: boolean | undefined
}

/** The store from the time that it is opened until its disk is lost. */
interface Opened {
  readonly store: Store
  readonly blocks: FileBlocks
}

type Load = (options?: AbortOptions) => Promise<void>

export class StoreDisk {
  readonly #folders: StoreFolders
  readonly #log: Logger
  readonly #sync: boolean | undefined
  readonly #tasks: TaskGroup
  #storageMax: bigint
  #opened: Opened | undefined
  /** The reason why the store cannot be used. While it is reopened, it can already be read, but not yet written. */
  #failure: Error | undefined
  #onDamage: DamageHandler = (remove) => remove()

  readonly store: Store = {
    get: async (...args) => await this.#readable.store.get(...args),
    getMany: async (...args) => await this.#readable.store.getMany(...args),
    has: async (...args) => await this.#readable.store.has(...args),
    hasMany: async (...args) => await this.#readable.store.hasMany(...args),
    batch: async (...args) => await this.#writable.store.batch(...args),
    entries: (range) => this.#readable.store.entries(range),
    keys: (range) => this.#readable.store.keys(range),
    values: (range) => this.#readable.store.values(range),
    close: async () => await this.close()
  }

  readonly storage: BlockStorage & { storageMax: bigint } = Object.defineProperty(
    {
      storageMax: 0n,
      get: async (cid) => await this.#readable.blocks.get(cid),
      has: async (cid) => await this.#readable.blocks.has(cid),
      peek: async (cid) => await this.#readable.blocks.peek(cid),
      purge: async () => await this.#writable.blocks.purge(),
      all: () => this.#writable.blocks.all(),
      put: async (block) => await this.#writable.blocks.put(block),
      reuse: async (cid) => await this.#writable.blocks.reuse(cid),
      delete: async (cid) => await this.#writable.blocks.delete(cid),
      sync: async () => await this.#writable.blocks.sync(),
      beginWrites: () => this.#writable.blocks.beginWrites(),
      check: async () => await this.#writable.blocks.check(),
      size: async () => await this.#writable.blocks.size(),
      diskFree: async () => await this.#writable.blocks.diskFree(),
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

  /** The store whose disk was lost, until it is closed. */
  #lost: Opened | undefined

  constructor (folders: StoreFolders, log: Logger, { storageMax = 10_000_000_000n, sync }: StoreDiskOptions) {
    this.#folders = folders
    this.#log = log
    this.#tasks = new TaskGroup({ log }, 'debug')
    this.#storageMax = storageMax
    this.#sync = sync
  }

  get isOpen (): boolean {
    return this.#opened !== undefined
  }

  get #readable (): Opened {
    if (this.#opened === undefined) throw this.#failure ?? new Error('the store is not open')
    return this.#opened
  }

  get #writable (): Opened {
    if (this.#failure !== undefined) throw this.#failure
    return this.#readable
  }

  /** Opens the store, unless its disk is missing or different. Rejects for any other failure. */
  async open (): Promise<void> {
    await this.#open().catch((error: unknown) => {
      if (!(error instanceof WrongDiskError)) throw error
      this.#failure = error
    })
  }

  /** Watches the disk in the background. Calls `load` now if the store is open, and each time that it is reopened. */
  async watch (load: Load, options?: AbortOptions): Promise<void> {
    if (this.isOpen) await load(options)
    if (this.#tasks.taskCount > 0) return
    this.#tasks.repeat('the store check', pollInterval, async () => {
      await (this.#opened?.blocks.check() ?? this.#reopen(load))
    })
  }

  async unwatch (): Promise<void> {
    await this.#tasks.stop()
  }

  async close (): Promise<void> {
    await this.#closeLost()
    if (this.#opened !== undefined) await closeBoth(this.#opened)
  }

  async #closeLost (): Promise<void> {
    const lost = this.#lost
    this.#lost = undefined
    if (lost === undefined) return
    await closeBoth(lost).catch((error: unknown) => this.#log.debug('failed to close the store: %s', errorText(error)))
  }

  async #reopen (load: Load): Promise<void> {
    await this.#closeLost()
    try {
      await this.#open()
      await load(this.#tasks)
    } catch (error) {
      throw this.#lose(error)
    }
    if (!this.isOpen) return
    this.#failure = undefined
    this.#log.warn('the store in %s is available again', this.#folders.store)
  }

  #lose (cause: unknown): Error {
    this.#lost ??= this.#opened
    this.#opened = undefined
    return this.#failure = cause instanceof WrongDiskError
      ? cause
      : new Error(`cannot use ${this.#folders.store}: ${errorText(cause)}. Check its disk`, { cause })
  }

  async #open (): Promise<void> {
    const { store: folder } = this.#folders
    const found = await identify(this.#folders)
    const store = await openLevelStore(pinsFolder(folder))
    try {
      const check = this.#checker(await this.#adopt(found, store))
      const options = { sync: this.#sync, store, check }
      const blocks = await FileBlocks.open(blocksFolder(folder), this.#storageMax, this.#log, options)
      blocks.onDamage(async (remove) => await this.#onDamage(remove))
      this.#opened = { store, blocks }
    } catch (error) {
      await store.close()
      throw error
    }
  }

  /** Returns the store's ID. A store that cannot get one now, for example on a full disk, is used without it. */
  async #adopt ({ id, state }: Identified, store: Store): Promise<string | undefined> {
    if (state === 'known') return id
    const blocks = blocksFolder(this.#folders.store)
    if (state === 'accepted' || !await passesSpotCheck(store, blocks)) {
      this.#log.warn('%s may lack blocks: checking all pins, and fetching what is missing', blocks)
      await schedulePinCheck(store)
      await forgetSize(blocks)
    }
    try {
      id ??= await assignId(this.#folders)
      await rememberId(this.#folders, id)
    } catch (error) {
      this.#log.warn('failed to save the ID of the store, will retry at the next start: %s', errorText(error))
    }
    return id
  }

  /**
   * Returns the check of one opened store. Concurrent calls share one read. A failure is final, so that a write that
   * began before the disk was lost is never acknowledged.
   */
  #checker (id: string | undefined): () => Promise<void> {
    let checking: Promise<void> | undefined
    const check = async (expected: string): Promise<void> => {
      try {
        await requireId(this.#folders, expected)
      } catch (error) {
        if (!lacksDescriptors(error)) throw this.#lose(error)
        checking = undefined
        throw error
      }
      checking = undefined
    }
    return async () => {
      if (id !== undefined) await (checking ??= check(id))
    }
  }
}

async function closeBoth ({ blocks, store }: Opened): Promise<void> {
  try {
    await blocks.close()
  } finally {
    await store.close()
  }
}
