/** Stores blocks in append-only packs on one or more disks. See docs/contributors/pack-store.md. */
import type { CID } from 'multiformats/cid'
import { KeyedLock } from '../../../src/async/keyed-lock.ts'
import { raceSignal } from '../../../src/async/signals.ts'
import { TaskGroup } from '../../../src/async/task-group.ts'
import type { AbortOptions, Clock, Logger } from '../../../src/component.ts'
import { errorText, monotonicTime, systemClock } from '../../../src/component.ts'
import { blockKey, inlineBlock, matchesCid } from '../../../src/ipfs/block.ts'
import type { BlockInfo, BlockStorage, DamageHandler } from '../../../src/ipfs/embedded/block-storage.ts'
import type { Block } from '../../../src/ipfs/ipfs.ts'
import { LimitReachedError } from '../../../src/ipfs/space/errors.ts'
import type { Store } from '../../../src/store/store.ts'
import { lacksDescriptors } from '../../system/files.ts'
import { cidOfKey } from '../block-key.ts'
import { DiskFullError, isDiskFull } from '../disk-full.ts'
import type { ScanProgress } from './audit.ts'
import type { CompactionContext } from './compaction.ts'
import type { Disk, DiskSettings } from './disk.ts'
import { Disks } from './disks.ts'
import { type FileSystem, nodeFileSystem } from './file-system.ts'
import { type Entry, isSameLocation } from './index-values.ts'
import { deadBy, Maintenance } from './maintenance.ts'
import { PackIndex } from './pack-index.ts'
import type { Pack } from './pack.ts'
import { PackReader } from './reader.ts'
import { fitsInRecord, maxPrefixLength } from './records.ts'
import { PackWriter } from './writer.ts'

export interface PackComponents {
  /** The database of the index. The caller closes it. */
  readonly index: Store
  readonly disks: readonly DiskSettings[]
  readonly log: Logger
  readonly fs?: FileSystem | undefined
  readonly clock?: Clock | undefined
  /** Handles the damage that `open` finds, and later damage until `onDamage` is called. */
  readonly onDamage?: DamageHandler | undefined
}

export interface PackOptions extends AbortOptions {
  readonly storageMax: bigint
  /** Whether `sync` waits until the blocks would survive a power loss. @default true */
  readonly sync?: boolean | undefined
  /** Folders on the disks of the peer's databases, which also get a reserve. @default none */
  readonly databaseFolders?: readonly string[] | undefined
  /** Reports the progress of the scans in `open`. */
  readonly onProgress?: ScanProgress | undefined
}

/** Sizes are in bytes. */
export interface DiskStatus {
  readonly folder: string
  readonly state: 'active' | 'draining' | 'missing'
  readonly packs: number
  readonly used: number
  readonly free: number
}

/** The dead fraction at which a pack is compacted in the background, and by `ipfs gc`. */
const thresholds = { background: 0.5, requested: 0.05 } as const

export class PackBlocks implements BlockStorage {
  /** May be changed at any time. A lower limit removes no blocks. */
  storageMax: bigint
  readonly #context: CompactionContext
  readonly #maintenance: Maintenance
  readonly #tasks = new TaskGroup()
  readonly #locks = new KeyedLock()
  readonly #waitsForSync: boolean
  /** Blocks that had a read error. They count as missing, but keep their entries, because it may be temporary. */
  readonly #unreadable = new Set<string>()
  /** Blocks whose deletion failed. They count as missing, because LevelDB may still apply a failed batch. */
  readonly #halfDeleted = new Set<string>()
  #onDamage: DamageHandler
  #needsAudit = true
  /** True if a block was deleted since the last `maintain`. Compaction then waits, as more will probably follow. */
  #isDeleting = false
  #reportedLoss: PackWriter['lastLoss']

  private constructor (components: PackComponents, { storageMax, sync = true, databaseFolders = [] }: PackOptions) {
    const { log, fs = nodeFileSystem, clock = systemClock } = components
    this.storageMax = storageMax
    this.#waitsForSync = sync
    this.#onDamage = components.onDamage ?? (async (remove) => await remove())
    const onDamage: DamageHandler = async (remove) => await this.#onDamage(remove)
    const requestAudit = (): void => void (this.#needsAudit = true)
    const onLoss = async (error: unknown, remove: () => void): Promise<void> =>
      await onDamage(async () => {
        remove()
        // A running upload may have skipped blocks that were on this disk.
        writer.lastLoss = { error }
      })
    const disks = new Disks({ fs, log, clock, onLoss, onChange: requestAudit }, databaseFolders)
    const index = new PackIndex(components.index, async () => await disks.releaseReserves())
    const now = (): number => monotonicTime(clock)
    const shared = { fs, index, disks, log, now, signal: this.#tasks.signal, onDamage, requestAudit }
    const writer: PackWriter = new PackWriter(shared, () => Number(this.storageMax) / 64)
    this.#context = { ...shared, writer, reader: new PackReader(shared) }
    this.#maintenance = new Maintenance(this.#context)
  }

  /** Opens the store, and indexes what the index lacks. Rejects if all disks are missing, or with IndexDamagedError. */
  static async open (components: PackComponents, options: PackOptions): Promise<PackBlocks> {
    const blocks = new PackBlocks(components, options)
    const { index, disks, onDamage } = blocks.#context
    try {
      await disks.set(components.disks)
      disks.requireAny()
      await index.load()
      const isNewIndex = index.packs.size === 0
      await raceSignal(blocks.#run(async () => await blocks.#maintenance.recover(options.onProgress)), options.signal)
      disks.requireAny()
      if (isNewIndex || disks.present.length < disks.all.length) await onDamage(async () => {})
      return blocks
    } catch (error) {
      await blocks.close()
      throw error
    }
  }

  onDamage (handler: DamageHandler): void {
    this.#onDamage = handler
  }

  async has (cid: CID): Promise<boolean> {
    return await this.peek(cid) !== undefined
  }

  async peek (cid: CID): Promise<BlockInfo | undefined> {
    const key = blockKey(cid)
    if (this.#unreadable.has(key) || this.#halfDeleted.has(key)) return undefined
    return await this.#locate(key)
  }

  /** Returns the valid entry of a block. */
  async #locate (key: string, invalid?: Entry): Promise<Entry | undefined> {
    const { index, reader, writer } = this.#context
    const entry = writer.pending.get(key) ?? await index.get(key)
    if (entry === undefined || isSameLocation(invalid, entry)) return undefined
    // Compaction may have moved the block since the index was read.
    return await reader.isValid(entry) ? entry : await this.#locate(key, entry)
  }

  async get (cid: CID): Promise<Uint8Array | undefined> {
    const key = blockKey(cid)
    for (let entry = this.#halfDeleted.has(key) ? undefined : await this.#locate(key); entry !== undefined;) {
      const result = await this.#read(cid, entry)
      if (result instanceof Uint8Array) {
        this.#unreadable.delete(key)
        return result
      }
      const current = await this.#locate(key)
      if (isSameLocation(current, entry)) return await this.#reportDamage(cid, entry, result)
      entry = current
    }
    return undefined
  }

  async #read (cid: CID, entry: Entry): Promise<Uint8Array | 'corrupt' | { readonly error: unknown }> {
    try {
      const bytes = await this.#context.reader.read(entry)
      return await matchesCid(cid, bytes) ? bytes : 'corrupt'
    } catch (error) {
      if (lacksDescriptors(error) || this.#tasks.signal.aborted) throw error
      return { error }
    }
  }

  async #reportDamage (cid: CID, entry: Entry, fault: 'corrupt' | { readonly error: unknown }): Promise<undefined> {
    const { index, writer, log, onDamage } = this.#context
    const key = blockKey(cid)
    if (fault !== 'corrupt' && this.#unreadable.has(key)) return
    // The lock keeps a `put` from replacing the block between the check and the change.
    await onDamage(async () =>
      await this.#withLock(key, async () => {
        if (!isSameLocation(await this.#locate(key), entry)) return
        this.#unreadable.add(key)
        if (fault !== 'corrupt') return log.warn('failed to read block %s: %s', cid, errorText(fault.error))
        if (writer.pending.has(key)) await writer.commit()
        await index.drop([{ key, entry }])
        this.#unreadable.delete(key)
        log.warn('removed corrupt block %s from disk', cid)
      })
    )
  }

  async put (block: Block): Promise<void> {
    if (inlineBlock(block.cid) !== undefined) return
    if (!fitsInRecord(block)) throw new RangeError(`block ${block.cid} is too large, or has an unknown hash function`)
    const key = blockKey(block.cid)
    await this.#run(async () => {
      for (;;) {
        const growth = await this.#withLock(key, async () => await this.#store(key, block))
        if (growth === undefined) return
        await this.#waitForRoom(block.bytes.length, growth)
      }
    })
  }

  /** If the block has to wait for space, returns the bytes by which it would grow the store. */
  async #store (key: string, { cid, bytes }: Block): Promise<number | undefined> {
    const { reader, writer } = this.#context
    const entry = await this.#locate(key)
    const stored = entry && !this.#halfDeleted.has(key) ? await reader.read(entry).catch(() => undefined) : undefined
    if (stored === undefined || Buffer.compare(stored, bytes) !== 0) {
      const growth = bytes.length - (entry?.size ?? 0)
      const disk = this.#diskFor(bytes.length, growth)
      if (disk === undefined) return growth
      await writer.append({ key, cid, bytes, disk, growth })
    }
    this.#unreadable.delete(key)
    this.#halfDeleted.delete(key)
    return undefined
  }

  /** Returns undefined if a block does not fit now. Throws if it would exceed the limit even without dead bytes. */
  #diskFor (size: number, growth: number): Disk | undefined {
    const { disks } = this.#context
    const needed = this.#size + growth
    if (growth > 0 && needed > this.storageMax) throw new LimitReachedError(BigInt(this.#size), this.storageMax)
    if (growth > 0 && needed + disks.total('dead') > this.storageMax) return undefined
    return disks.choose(size + maxPrefixLength)
  }

  async #waitForRoom (size: number, growth: number): Promise<void> {
    const { disks, signal } = this.#context
    const fits = (): boolean => this.#diskFor(size, growth) !== undefined
    await this.#tasks.singleFlight('measure', async () => {
      await disks.measure()
      await this.#maintenance.restoreReserves()
    })
    if (fits()) return
    const hasProgress = disks.capacity() >= size + maxPrefixLength
      && await this.#tasks.singleFlight('reclaim', async () => {
        for (const disk of disks.present) await disk.waitForSpace(signal)
        const hasCompacted = await this.#maintenance.compactNext(({ dead }) => dead > 0 && !fits())
        if (!hasCompacted) await this.#maintenance.restoreReserves()
        return hasCompacted || fits()
      })
    if (hasProgress || fits()) return
    throw new DiskFullError(BigInt(this.#size), this.storageMax, this.problems()[0] ?? 'no space left on the disk')
  }

  async sync (): Promise<void> {
    await this.#syncSince(this.#reportedLoss)
  }

  beginWrites (): () => Promise<void> {
    const loss = this.#context.writer.lastLoss
    return async () => await this.#syncSince(loss)
  }

  async #syncSince (loss: PackWriter['lastLoss']): Promise<void> {
    const { writer } = this.#context
    await this.#run(async () => {
      await Promise.all([this.#waitsForSync ? writer.commit() : undefined, this.check()])
      if (writer.lastLoss !== loss) this.#reportedLoss = writer.lastLoss
      writer.requireNoLossSince(loss)
    })
  }

  async delete (cid: CID): Promise<boolean> {
    const { index, disks, writer } = this.#context
    const key = blockKey(cid)
    return await this.#run(async () =>
      await this.#withLock(key, async () => {
        disks.requireAll()
        if (writer.pending.has(key)) await writer.commit()
        this.#isDeleting = true
        this.#halfDeleted.add(key)
        const existed = await index.delete(key)
        this.#halfDeleted.delete(key)
        this.#unreadable.delete(key)
        return existed
      })
    )
  }

  async *all (): AsyncGenerator<CID> {
    const { index, writer } = this.#context
    const pending = new Set(writer.pending.keys())
    for (const key of pending) yield cidOfKey(key)
    for await (const chunk of index.entries()) {
      for (const { key, entry } of chunk) {
        if (pending.has(key)) continue
        if (index.packs.get(entry.pack)?.isPresent === true || await this.#locate(key)) yield cidOfKey(key)
      }
    }
  }

  get #size (): number {
    return Math.max(0, this.#context.disks.total('live') + this.#context.writer.pendingBytes)
  }

  async size (): Promise<bigint> {
    return BigInt(this.#size)
  }

  /** Includes dead bytes, and excludes the reserves. Rejects if no disk is writable. */
  async diskFree (): Promise<bigint | undefined> {
    const { disks } = this.#context
    await this.check()
    await disks.measure()
    const free = disks.capacity()
    return free === Infinity ? undefined : BigInt(Math.floor(free))
  }

  /** Rejects if no disk is left, or with IndexDamagedError. */
  async check (): Promise<void> {
    const { index, disks } = this.#context
    if (index.damage !== undefined) throw index.damage
    await this.#tasks.singleFlight('check', async () => await disks.check())
    disks.requireAny()
  }

  async audit ({ signal }: AbortOptions = {}): Promise<void> {
    await raceSignal(this.#run(async () => await this.#audit()), signal)
    this.#context.disks.requireAll()
  }

  async #audit (): Promise<void> {
    this.#needsAudit = false
    await this.#maintenance.audit().catch((error: unknown) => {
      this.#needsAudit = true
      throw error
    })
  }

  async compact (options: AbortOptions = {}): Promise<void> {
    await this.#run(async () => await this.#maintenance.compactAll(deadBy(thresholds.requested), options))
  }

  async purge (): Promise<void> {
    await this.#run(async () => await this.#maintenance.purge())
  }

  /**
   * Does the background work that is due, which can take hours. The owner calls it every few seconds, without waiting
   * for the previous call.
   */
  async maintain (): Promise<void> {
    const { disks, reader, writer } = this.#context
    const wasDeleting = this.#isDeleting
    this.#isDeleting = false
    await this.#run(async () => {
      await this.#tasks.singleFlight('poll', async () => {
        await disks.check()
        await disks.reattach()
        // Open files would keep a disk from being unmounted.
        await Promise.all([disks.measure(), reader.close(), writer.seal(({ isPresent }) => !isPresent)])
      })
      if (!this.#tasks.isRunning('work')) {
        await this.#tasks.singleFlight('work', async () => await this.#work(wasDeleting))
      }
    })
  }

  async #work (wasDeleting: boolean): Promise<void> {
    const isHalfDead = deadBy(thresholds.background)
    const isDue = (pack: Pack): boolean =>
      pack.disk.settings.isDraining === true || (!wasDeleting && !this.#isDeleting && isHalfDead(pack))
    do {
      if (this.#needsAudit) await this.#audit()
    } while (await this.#maintenance.compactNext(isDue))
    await this.#maintenance.restoreReserves()
  }

  /** Adds disks, and changes their settings. A disk that the list omits is given up, and its files are left alone. */
  async setDisks (list: readonly DiskSettings[]): Promise<void> {
    await this.#run(async () => {
      await this.#context.disks.set(list)
      await this.#maintenance.recover()
    })
  }

  disks (): readonly DiskStatus[] {
    return this.#context.disks.all.map(({ folder, failure, settings, totals, isWritable, capacity }) => ({
      folder,
      state: failure === undefined ? settings.isDraining === true ? 'draining' : 'active' : 'missing',
      packs: totals.packs,
      used: totals.live,
      free: isWritable ? Math.floor(capacity) : 0
    }))
  }

  /** Describes what needs the owner's attention, although the store still works. */
  problems (): readonly string[] {
    return this.#maintenance.problems()
  }

  /** Deletes the reserve of a full disk. Call it when a database of the peer has no space. Never rejects. */
  async releaseReserves (): Promise<void> {
    await this.#context.disks.releaseReserves()
  }

  /** Passes all blocks to `store`, which must store them durably, and deletes each pack once it is empty. */
  async moveAll (store: (blocks: readonly Block[]) => Promise<void>, options: AbortOptions = {}): Promise<void> {
    await this.audit(options)
    await this.#run(async () => {
      await this.#maintenance.compactAll(() => true, options, async (records) => {
        await store(records)
        await this.#context.index.drop(records)
        return []
      })
    })
  }

  async close (): Promise<void> {
    await this.#tasks.stop(new Error('the block store is closed'))
    await this.#context.writer.seal()
    await this.#context.reader.close()
  }

  /** Runs an operation for which `close` waits. */
  async #run<T> (work: () => Promise<T>): Promise<T> {
    this.#tasks.signal.throwIfAborted()
    try {
      return await this.#tasks.track(work())
    } catch (error) {
      throw isDiskFull(error) ? new DiskFullError(BigInt(this.#size), this.storageMax, error) : error
    }
  }

  async #withLock<T> (key: string, work: () => Promise<T>): Promise<T> {
    const release = await this.#locks.acquire(key)
    try {
      return await work()
    } finally {
      release()
    }
  }
}
