/** One folder of the pack store: whether its disk is present, its health, its free space, and its reserve. */
import { randomFillSync } from 'node:crypto'
import { join } from 'node:path'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { type Clock, monotonicTime } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { codeOf } from '../../system/files.ts'
import { DiskCounter } from '../disks/counter.ts'
import { type FileSystem, type Space, withFile, writeAll } from '../disks/file-system.ts'
import { DiskHealth, notWritable } from '../disks/health.ts'
import { watchedFileSystem, writeProbe } from '../disks/watched.ts'

export interface DiskSettings {
  /** The folder that holds the packs. The store never creates it. */
  readonly folder: string
  /** Rejects if the folder is missing, belongs to another store, or is used by another process. */
  readonly check: () => Promise<void>
  /** Whether the disk is being emptied, so that compaction moves all its blocks to the other disks. @default false */
  readonly isDraining?: boolean | undefined
}

export interface DiskComponents {
  readonly fs: FileSystem
  readonly clock: Clock
  /** The pin database, which keeps a copy of the disk's counter. If it is omitted, the disk gets no counter. */
  readonly records?: Store | undefined
  /** Generates the ID of a disk counter: 16 hexadecimal digits. @default a random ID */
  readonly newId?: (() => string) | undefined
}

/**
 * The name of the reserve: a file that only occupies space. It is deleted when its disk is full, so that the databases
 * and compaction can still write.
 */
export const reserveName = 'reserve'
const maxReserve = 128 << 20
/** A deleted reserve is written again only if the free space is at least this multiple of its size. */
const restoreFactor = 1.25
const maxPackSize = 64 << 20
/** The free space, in packs, below which it is measured exactly. */
const exactBelow = 16
/**
 * How long to wait, in ms, for a full disk to gain free space after a pack is deleted. If it gains none in this time,
 * compaction on the disk pauses.
 */
const releaseTimeout = 60_000
/** The time in ms after which compaction is tried again on a disk where deleting a pack freed no space. */
const pauseTime = 3_600_000

export class Disk {
  settings: DiskSettings
  /** The reason why the disk is missing. Undefined while it is present. */
  failure: Error | undefined
  /** True if the folder had no packs when it was attached, and has received none. */
  isEmpty = false
  /** The time of the last failed write. */
  failedAt = -Infinity
  /**
   * The number of packs on the disk, and their live and dead bytes. `Pack` keeps these up to date. `dead` counts only
   * the bytes that compaction can reclaim.
   */
  readonly totals = { packs: 0, live: 0, dead: 0 }
  /** The bytes of the records that are waiting to be written. */
  claimed = 0
  needsReserve = false
  readonly fs: FileSystem
  readonly health: DiskHealth
  readonly counter: DiskCounter | undefined
  readonly #clock: Clock
  readonly #reserveLock = new Mutex()
  #hasReserve = false
  /** True if the store has written or deleted anything since the last exact measurement. */
  #hasChanged = false
  #spaceFailure: Error | undefined
  #space: Space = { free: 0, total: Infinity, device: NaN }
  /** The number of bytes that the store has written: in total, and up to the last measurement of `#space`. */
  readonly #written = { total: 0, measured: 0 }
  /**
   * Set when a pack is deleted from a full disk: the time of the deletion, and the free space before it. Cleared when
   * the free space increases.
   */
  #unlinked: { readonly at: number, readonly free: number } | undefined

  constructor (settings: DiskSettings, { fs, clock, records, newId }: DiskComponents) {
    const { folder } = this.settings = settings
    this.health = new DiskHealth(folder, clock)
    this.fs = watchedFileSystem(fs, this.health)
    this.counter = records && new DiskCounter({ folder, fs: this.fs, records, now: () => monotonicTime(clock), newId })
    this.#clock = clock
  }

  get folder (): string {
    return this.settings.folder
  }

  get device (): number {
    return this.#space.device
  }

  get packSize (): number {
    return Math.min(maxPackSize, this.#space.total / 64)
  }

  /** The error that prevents writes to the disk, if there is one. */
  get writeFailure (): Error | undefined {
    return this.health.failure ?? this.#spaceFailure
  }

  get isWritable (): boolean {
    return this.failure === undefined && this.writeFailure === undefined && this.settings.isDraining !== true
  }

  /** The bytes of all records appended since the store was opened, including those that are waiting to be written. */
  get appended (): number {
    return this.#written.total + this.claimed
  }

  /** The unused bytes, less a margin for the file system and the databases. */
  get free (): number {
    return this.#space.free - (this.#written.total - this.#written.measured) - this.claimed - this.packSize / 16
  }

  /**
   * The number of bytes available to new blocks now. It excludes the space that compaction needs for its copies, so
   * that compaction does not have to delete the reserve.
   */
  get room (): number {
    return this.free - (this.#lacksReserve ? this.#restoreSpace : Math.min(this.totals.dead, this.packSize))
  }

  /** The number of bytes that would be available to new blocks once compaction has reclaimed the dead bytes. */
  get capacity (): number {
    const free = this.free + (this.isPaused ? 0 : this.totals.dead)
    if (!this.#lacksReserve) return Math.max(0, free)
    return free < this.#restoreSpace ? 0 : free - this.#reserveSize
  }

  /**
   * Returns the number of bytes that compaction may write to this disk. The space of the reserve counts only if
   * `source`, the disk being compacted, is on the same device.
   */
  roomForCopies (source: Disk): number {
    return source.device === this.device ? this.free + (this.#hasReserve ? this.#reserveSize : 0) : this.room
  }

  /**
   * True while the file system has not released the space of a deleted pack. It stays true after `releaseTimeout` has
   * passed. Another compaction would only use more space in the meantime.
   */
  get awaitsSpace (): boolean {
    return this.#unlinked !== undefined
  }

  get isPaused (): boolean {
    return this.#unlinked !== undefined && monotonicTime(this.#clock) - this.#unlinked.at >= releaseTimeout
  }

  get #lacksReserve (): boolean {
    return this.needsReserve && !this.#hasReserve
  }

  get #reserveSize (): number {
    return Math.min(maxReserve, Math.floor(this.#space.total / 8))
  }

  get #restoreSpace (): number {
    return restoreFactor * this.#reserveSize
  }

  get #reservePath (): string {
    return join(this.folder, reserveName)
  }

  async check (): Promise<void> {
    await this.health.run('check', () => this.settings.check())
  }

  /** Tests whether a disk on which a write failed works again. Never rejects. */
  async probe (): Promise<void> {
    await this.health.probe(async () => {
      await this.check()
      await writeProbe(this.fs, this.folder)
    })
  }

  /** Moves the bytes of a record from `claimed` to the written total, whether or not the write succeeded. */
  wrote (bytes: number): void {
    this.claimed -= bytes
    this.#written.total += bytes
    this.#hasChanged = true
  }

  /** Measures the free space. Never rejects. */
  async measure (): Promise<void> {
    const written = this.#written.total
    // An exact measurement can be slow, so it is made only after a change of a disk that is nearly full.
    const isExact = this.#hasChanged && this.free < exactBelow * this.packSize
    if (isExact) this.#hasChanged = false
    try {
      this.#space = await this.fs.space(this.folder, isExact)
      this.#written.measured = written
      this.#spaceFailure = undefined
    } catch (cause) {
      this.#spaceFailure = notWritable(this.folder, cause)
    }
    if (this.#unlinked === undefined) return
    const { at, free } = this.#unlinked
    this.#unlinked = this.#space.free > free || monotonicTime(this.#clock) - at > pauseTime
      ? undefined
      : { at, free: this.#space.free }
  }

  /**
   * Deletes a pack durably. On a full disk, also tracks whether the free space increases, because a file system
   * snapshot can retain the deleted file.
   */
  async unlink (path: string, size: number): Promise<void> {
    await this.measure()
    // Track this only for large packs, because other writes to the disk can hide the space that a small pack frees.
    const before = this.room < this.packSize && size >= this.packSize / 2 ? this.#space.free : undefined
    const written = this.#written.measured
    await this.fs.unlink(path)
    await this.fs.syncFolder(this.folder)
    this.#hasChanged = true
    if (before !== undefined) {
      this.#unlinked = { at: monotonicTime(this.#clock), free: before - (this.#written.total - written) - this.claimed }
    }
    await this.measure()
  }

  /** Resolves when the file system has released the space of the last deleted pack, or after `releaseTimeout`. */
  async waitForSpace (signal: AbortSignal): Promise<void> {
    while (this.awaitsSpace && !this.isPaused) {
      await this.#clock.sleep(200, { signal })
      await this.measure()
    }
  }

  /** Looks for a reserve file that an earlier process wrote, and deletes it if it is incomplete. Never rejects. */
  async findReserve (): Promise<void> {
    await this.#reserveLock.run(async () => {
      const size = await this.fs.size(this.#reservePath).catch(() => undefined)
      // Accept a slightly smaller reserve, because some file systems report a varying total size.
      this.#hasReserve = size !== undefined && size >= 0.9 * this.#reserveSize
      this.needsReserve ||= size !== undefined
      if (size !== undefined && !this.#hasReserve) await this.#deleteReserve()
    })
  }

  /** Deletes the reserve file to free its space. Never rejects. */
  async releaseReserve (): Promise<void> {
    await this.#reserveLock.run(async () => await this.#deleteReserve())
  }

  /** Writes the reserve if it is missing and fits. Its bytes are random, so that compression cannot shrink it. */
  async restoreReserve (signal: AbortSignal): Promise<void> {
    await this.#reserveLock.run(async () => {
      if (!this.#lacksReserve || !this.isWritable || this.free < this.#restoreSpace) return
      // Check that the disk is present before writing, because the reserve also looks missing on an unmounted disk.
      await this.check()
      const size = this.#reserveSize
      // Reuse one buffer. Otherwise, the process would grow by the size of the reserve before the next collection.
      const buffer = Buffer.allocUnsafe(Math.min(1 << 20, size))
      try {
        await withFile(this.fs.open(this.#reservePath, 'create'), async (file) => {
          for (let at = 0; at < size; at += buffer.length) {
            signal.throwIfAborted()
            await writeAll(file, [randomFillSync(buffer.subarray(0, size - at))], at)
          }
        })
      } catch (error) {
        await this.#deleteReserve()
        throw error
      }
      this.#hasChanged = true
      await this.measure()
      this.#hasReserve = true
    })
  }

  async #deleteReserve (): Promise<void> {
    this.#hasReserve = await this.fs.unlink(this.#reservePath)
      .then(() => false, (error: unknown) => this.#hasReserve && codeOf(error) !== 'ENOENT')
    this.#hasChanged = true
    await this.measure()
  }
}
