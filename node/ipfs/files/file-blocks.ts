/**
 * Stores each block as a file. Blocks are verified against their CID on read. They are durable after `sync`; concurrent
 * callers share one sync. Small blocks go into a key-value store, if one is provided.
 */
import type { CID } from 'multiformats/cid'
import { access, constants } from 'node:fs/promises'
import { basename } from 'node:path'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import type { Logger } from '../../../src/base/component.ts'
import { errorText, systemClock } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import type { BlockInfo, BlockStorage, DamageHandler } from '../../../src/content/ipfs/embedded/block-storage.ts'
import { LimitReachedError } from '../../../src/content/ipfs/space/errors.ts'
import { cidOfKey } from '../../../src/model/blocks/block-key.ts'
import { blockKey, isPbLeaf, matchesCid, matchesCidInBackground } from '../../../src/model/blocks/block.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { diskFree } from '../../system/disk-free.ts'
import { codeOf, lacksDescriptors } from '../../system/files.ts'
import { DiskFullError, isDiskFull } from '../disk-full.ts'
import type { DiskCounter } from '../disks/counter.ts'
import { DamagedBlocks, damageProblem } from '../disks/damaged-blocks.ts'
import { nodeFileSystem } from '../disks/file-system.ts'
import { DiskHealth } from '../disks/health.ts'
import { watchedFileSystem, writeProbe } from '../disks/watched.ts'
import { BlockFolder, bytesIn } from './block-folder.ts'
import { isDamagedLeaf } from './damaged-leaf.ts'
import { readFile, readStart, stat, unlink } from './file-io.ts'
import { FileSync } from './file-sync.ts'
import { smallBlock, SmallBlocks } from './small-blocks.ts'
import { UsedSpace } from './used-space.ts'

/** Maximum number of open files. A batch may contain thousands of blocks, and file descriptors are limited. */
const maxOpenFiles = 64
/**
 * The `DiskHealth` options for writes. A hung write is awaited instead of abandoned, because it still changes the size
 * of the store when it completes.
 */
const awaitedWrite = { isWrite: true, isAwaited: true } as const
const isMissing = (error: unknown): boolean => codeOf(error) === 'ENOENT'

const hasBytes = async (file: string, bytes: Uint8Array): Promise<boolean> =>
  await readFile(file).then((found) => Buffer.compare(found, bytes) === 0, () => false)

export interface FileBlocksOptions {
  /** Whether stored blocks must survive a power loss after `sync`, and not only a killed process. @default true */
  readonly sync?: boolean | undefined
  /** Key-value store for small blocks. The caller closes it. @default small blocks are stored as files */
  readonly store?: Store | undefined
  /** The pin database, which lists the damaged blocks. @default the list is lost at a restart */
  readonly records?: Store | undefined
  /** Rejects if the folder is no longer on the disk that was opened. Runs before each change. @default no check */
  readonly check?: (() => Promise<void>) | undefined
  /** Detects a folder that is newer or older than the pin database. @default the folder has no counter */
  readonly counter?: DiskCounter | undefined
}

export class FileBlocks implements BlockStorage {
  /** May be changed at any time. A lower limit removes no blocks. */
  storageMax: bigint
  /** A counter that is incremented whenever a block that counted as missing becomes available again. */
  finds = 0
  readonly check: () => Promise<void>
  readonly #folder: BlockFolder
  readonly #log: Logger
  readonly #writing = new Map<string, Promise<void>>()
  readonly #used: UsedSpace
  readonly #damaged: DamagedBlocks
  readonly #health: DiskHealth
  readonly #counter: DiskCounter | undefined
  #onDamage: DamageHandler = (remove) => remove()
  #closed = false
  readonly #unsynced: FileSync | undefined
  readonly #small: SmallBlocks | undefined
  readonly #files = new Semaphore(maxOpenFiles)

  private constructor (folder: string, storageMax: bigint, log: Logger, options: FileBlocksOptions) {
    const { sync = true, store, records, check = async () => {}, counter } = options
    this.#health = new DiskHealth(folder, systemClock)
    this.#damaged = new DamagedBlocks({ records, now: () => performance.now() })
    this.#counter = counter
    this.check = async () => await this.#health.run('check', check)
    this.#folder = new BlockFolder(folder, log)
    this.storageMax = storageMax
    this.#log = log
    this.#used = new UsedSpace(folder, log)
    this.#unsynced = sync ? new FileSync(folder, async (file, isNew) => await this.#recover(file, isNew)) : undefined
    this.#small = store === undefined ? undefined : new SmallBlocks(store, {
      sync,
      reserve: (bytes) => {
        this.#requireSpace(bytes)
        this.#used.add(bytes)
      }
    })
  }

  /** Opens the block folder, creating it if necessary. After a crash, recounts the stored bytes in the background. */
  static async open (
    folder: string,
    storageMax: bigint,
    log: Logger,
    options: FileBlocksOptions = {}
  ): Promise<FileBlocks> {
    const blocks = new FileBlocks(folder, storageMax, log, options)
    await blocks.#folder.open()
    await blocks.#damaged.load()
    await blocks.#used.open({
      outsideFolders: async (signal) => await blocks.#small?.count(signal) ?? 0,
      folders: async () => await blocks.#folder.subfolders(),
      inFolder: bytesIn
    })
    return blocks
  }

  onDamage (handler: DamageHandler): void {
    this.#onDamage = handler
  }

  async get (cid: CID): Promise<Uint8Array | undefined> {
    const key = blockKey(cid)
    let result = await this.#read(cid)
    if (typeof result === 'string' && !this.#damaged.has(key)) {
      await this.#onDamage(async () => {
        // Read the block again, because an intact copy may have been stored since the first read.
        result = await this.#read(cid)
        if (typeof result !== 'string') return
        this.#log.warn('failed to read block %s, which is kept and read again later: %s', cid, result)
        await this.#damaged.add(key, '')
      })
    }
    if (typeof result === 'string') return undefined
    if (this.#damaged.has(key) && await this.#damaged.delete(key) && result !== undefined) {
      this.#log.warn('block %s is readable again', cid)
      this.finds++
    }
    return result
  }

  async #withFile<T> (work: () => Promise<T>): Promise<T> {
    await this.#files.acquire()
    try {
      return await work()
    } finally {
      this.#files.release()
    }
  }

  /** Returns the bytes, undefined for a missing block, or the reason why they could not be read. */
  async #read (cid: CID): Promise<Uint8Array | string | undefined> {
    const key = blockKey(cid)
    const bytes = await this.#small?.get(key)
      ?? await this.#withFile(async () => await readFile(this.#folder.pathsOf(key).file)).catch((error: unknown) => {
        if (lacksDescriptors(error)) throw error
        return isMissing(error) ? undefined : errorText(error)
      })
    return !(bytes instanceof Uint8Array) || await matchesCidInBackground(cid, bytes)
      ? bytes
      : 'the bytes do not match the CID'
  }

  async has (cid: CID): Promise<boolean> {
    const key = blockKey(cid)
    if (this.#damaged.has(key)) return false
    return await this.#small?.has(key) === true
      || await stat(this.#folder.pathsOf(key).file).then(() => true, () => false)
  }

  async peek (cid: CID): Promise<BlockInfo | undefined> {
    const key = blockKey(cid)
    if (this.#damaged.has(key)) return undefined
    const small = await this.#small?.get(key)
    if (small !== undefined) return { size: small.length, isLeaf: isPbLeaf(small) }
    return await this.#withFile(async () => await readStart(this.#folder.pathsOf(key).file))
      .then(({ size, start }) => ({ size, isLeaf: isPbLeaf(start, size) }), () => undefined)
  }

  async peekDamaged (cid: CID): Promise<BlockInfo | undefined> {
    const key = blockKey(cid)
    if (!this.#damaged.has(key)) return undefined
    const { file } = this.#folder.pathsOf(key)
    const bytes = await this.#small?.get(key) ?? await this.#withFile(() => readFile(file)).catch(() => undefined)
    if (bytes === undefined) return await stat(file).then(({ size }) => ({ size, isLeaf: false }), () => undefined)
    return { size: bytes.length, isLeaf: await isDamagedLeaf(cid, bytes) }
  }

  async purge (): Promise<void> {
    await this.#small?.purge()
  }

  async put ({ cid, bytes }: Block): Promise<void> {
    const key = blockKey(cid)
    const writing = this.#writing.get(key) ?? this.#store(key, bytes).finally(() => {
      this.#writing.delete(key)
    })
    this.#writing.set(key, writing)
    await writing
    await this.#damaged.delete(key)
  }

  async #store (key: string, bytes: Uint8Array): Promise<void> {
    await this.#used.known()
    if (this.#small === undefined || bytes.length > smallBlock) {
      await this.#withFile(async () => {
        await this.#write(key, bytes)
      })
    } else {
      await this.#small.put(key, bytes).catch((error: unknown) => {
        throw this.#mapError(error)
      })
    }
  }

  #requireSpace (bytes: number): void {
    const used = this.#used.bytes + this.#used.uncertainty
    if (bytes > 0 && used + BigInt(bytes) > this.storageMax) throw new LimitReachedError(used, this.storageMax)
  }

  /** Converts a disk-full error to a DiskFullError, and returns other errors unchanged. */
  #mapError (error: unknown): unknown {
    return isDiskFull(error) ? new DiskFullError(this.#used.bytes, this.storageMax, error) : error
  }

  async #write (key: string, bytes: Uint8Array): Promise<void> {
    const { folder, file } = this.#folder.pathsOf(key)
    const loss = this.#unsynced?.lastLoss
    this.#counter?.use()
    const present = await stat(file).catch(() => undefined)
    // Skip the write if the file already has the right content. A damaged file is overwritten.
    if (present?.size === bytes.length && await hasBytes(file, bytes)) {
      // Add the existing file to the next sync, because a killed process may have written it without syncing it.
      await this.#unsynced?.add(folder, file)
      // Store the block again if a sync failed during the comparison, because that failure may have affected this file.
      if (this.#unsynced?.lastLoss !== loss) await this.#write(key, bytes)
      return
    }
    const growth = bytes.length - (present?.size ?? 0)
    await this.check()
    this.#requireSpace(growth)
    try {
      // Sync the new file before it replaces an existing one, which may be intact and only have been misread.
      const sync = present !== undefined && this.#unsynced !== undefined
      await this.#used.change(folder, growth, async () => await this.#writeFile(file, bytes, sync))
      await this.#unsynced?.add(folder, file, { isNew: present === undefined })
    } catch (error) {
      throw this.#mapError(error)
    }
  }

  async #writeFile (file: string, bytes: Uint8Array, sync: boolean): Promise<void> {
    await this.#health.run('write', async () => await this.#folder.write(file, bytes, { sync }), awaitedWrite)
  }

  /**
   * Adds an existing block file to the next sync, because a killed process may have written it without syncing it. Old
   * files are added too: timestamps cannot show which process wrote a file, and syncing an unchanged file costs little.
   */
  async reuse (cid: CID): Promise<void> {
    this.#counter?.use()
    if (this.#unsynced === undefined) return
    const { folder, file } = this.#folder.pathsOf(blockKey(cid))
    if (await stat(file).then(() => true, () => false)) await this.#unsynced.add(folder, file)
  }

  async sync (): Promise<void> {
    const syncing = this.#health.run('sync', async () => await this.#unsynced?.run(), awaitedWrite)
    await Promise.all([syncing, this.#counter?.advanceIfDue()]).catch((error: unknown) => {
      throw this.#mapError(error)
    })
    // Check that the disk is still present. The sync skips missing files, so it succeeds even if the disk is gone.
    await this.check()
  }

  beginWrites (): () => Promise<void> {
    const before = this.#unsynced?.lastLoss
    return async () => {
      await this.sync()
      const loss = this.#unsynced?.lastLoss
      if (loss !== before) throw this.#mapError(loss?.error)
    }
  }

  /** Handles a failed sync. A file that existed before may be the only copy of its block, so it is never deleted. */
  async #recover (file: string, isNew: boolean): Promise<void> {
    const cid = cidOfKey(basename(file))
    if (isNew) {
      await this.#onDamage(async () => void await this.delete(cid))
      this.#log.warn('removed block %s, which the disk failed to sync', cid)
      return
    }
    // Read the file directly. `get` could deadlock, because writers that are waiting for this sync may hold all the
    // slots for open files.
    const bytes = await readFile(file).catch(() => undefined)
    if (bytes !== undefined && await matchesCid(cid, bytes)) await this.#writeFile(file, bytes, true)
  }

  async delete (cid: CID): Promise<boolean> {
    const key = blockKey(cid)
    const { folder, file } = this.#folder.pathsOf(key)
    await this.check()
    let existed = await this.#small?.delete(key) === true
    try {
      const { size } = await stat(file)
      await this.#used.change(
        folder,
        -size,
        async () => await this.#health.run('unlink', () => unlink(file), awaitedWrite)
      )
      existed = true
    } catch (error) {
      if (!isMissing(error)) throw error
    }
    await this.#damaged.delete(key)
    return existed
  }

  async *all (): AsyncGenerator<CID> {
    for await (const key of this.#folder.keys()) yield cidOfKey(key)
    if (this.#small !== undefined) {
      for await (const keys of this.#small.keys()) for (const key of keys) yield cidOfKey(key)
    }
  }

  /** While a large store is recounted after a crash, returns an estimate. */
  async size (): Promise<bigint> {
    await this.#used.known()
    return this.#used.bytes
  }

  /** Rejects if the disk is gone, or was remounted read-only after errors. The peer then announces no free space. */
  async diskFree (): Promise<bigint | undefined> {
    await this.check()
    if (this.#health.failure !== undefined) throw this.#health.failure
    await access(this.#folder.path, constants.W_OK).catch((cause: unknown) => {
      throw new Error(`the block folder is not writable (${codeOf(cause) ?? 'unknown error'})`, { cause })
    })
    return await this.#health.run('space', () => diskFree(this.#folder.path))
  }

  /** Runs the background work that is due. Must be called every few seconds. */
  async maintain (): Promise<void> {
    await this.#health.probe(async () =>
      await writeProbe(watchedFileSystem(nodeFileSystem, this.#health), this.#folder.path)
    )
    if (this.#health.failure === undefined) await this.#counter?.flush()
    for (const key of this.#damaged.due()) if (!this.#closed) await this.get(cidOfKey(key))
  }

  /** Returns a message for each problem that the operator should fix: a failing disk, or damaged blocks. */
  problems (): readonly string[] {
    const [{ failure }, { size }] = [this.#health, this.#damaged]
    return [
      ...failure === undefined ? [] : [failure.message],
      ...size === 0 ? [] : [damageProblem(size, this.#folder.path)]
    ]
  }

  async close (): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    await this.#used.close(async () => {
      await Promise.allSettled(this.#writing.values())
      await this.#small?.idle()
      await this.#unsynced?.idle()
      const hasDisk = await this.check().then(() => true, () => false)
      if (hasDisk) await this.#counter?.flush()
      return hasDisk
    }).finally(() => this.#health.close())
  }
}
