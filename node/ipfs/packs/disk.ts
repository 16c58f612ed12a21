/** One folder of the pack store: whether its disk is present, its free space, and its reserve. */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { Mutex } from '../../../src/async/mutex.ts'
import { type Clock, errorText, monotonicTime } from '../../../src/component.ts'
import { codeOf } from '../../system/files.ts'
import { type FileSystem, type Space, withFile, writeAll } from './file-system.ts'

export interface DiskSettings {
  /** The folder that holds the packs. The store never creates it. */
  readonly folder: string
  /** Rejects if the folder is missing, or belongs to another store. */
  readonly check: () => Promise<void>
  /** Whether compaction moves all blocks to the other disks. @default false */
  readonly isDraining?: boolean | undefined
}

/** The file that is deleted when its disk is full, so that the databases and compaction can continue. */
export const reserveName = 'reserve'
const maxReserve = 128 << 20
/** The free space that restoring the reserve requires, as a multiple of its size. */
const restoreFactor = 1.25
const maxPackSize = 64 << 20
/** The time in ms within which a full disk must gain the space of an unlinked pack. */
const releaseTimeout = 60_000
/** The time in ms after which compaction is tried again on a disk that gained no space. */
const pauseTime = 3_600_000

export class Disk {
  settings: DiskSettings
  /** Set while the disk is missing. */
  failure: Error | undefined
  /** Set while the disk is not writable. */
  writeFailure: Error | undefined
  /** The time of the last failed write. */
  failedAt = -Infinity
  /** The totals of its packs, which `Pack` maintains. `dead` counts only what compaction can reclaim. */
  readonly totals = { packs: 0, live: 0, dead: 0 }
  /** The bytes of the records that are waiting to be written. */
  claimed = 0
  needsReserve = false
  readonly #fs: FileSystem
  readonly #clock: Clock
  readonly #reserveLock = new Mutex()
  #hasReserve = false
  #space: Space = { free: 0, total: Infinity, device: NaN }
  /** The bytes that the store has written in total, and before `#space` was measured. */
  readonly #written = { total: 0, measured: 0 }
  /** An unlink on the full disk whose space has not appeared yet. */
  #unlinked: { readonly at: number, readonly free: number } | undefined

  constructor (settings: DiskSettings, fs: FileSystem, clock: Clock) {
    this.settings = settings
    this.#fs = fs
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

  get isWritable (): boolean {
    return this.failure === undefined && this.writeFailure === undefined && this.settings.isDraining !== true
  }

  /** The bytes of all records since the start, including those that are waiting to be written. */
  get appended (): number {
    return this.#written.total + this.claimed
  }

  /** The unused bytes, less a margin for the file system and the databases. */
  get free (): number {
    return this.#space.free - (this.#written.total - this.#written.measured) - this.claimed - this.packSize / 16
  }

  /** The bytes that new blocks may take now. Dead bytes keep room for their compaction, which spares the reserve. */
  get room (): number {
    return this.free - (this.#lacksReserve ? this.#restoreSpace : Math.min(this.totals.dead, this.packSize))
  }

  /** The bytes that new blocks may take after compaction. */
  get capacity (): number {
    const free = this.free + (this.isPaused ? 0 : this.totals.dead)
    if (!this.#lacksReserve) return Math.max(0, free)
    return free < this.#restoreSpace ? 0 : free - this.#reserveSize
  }

  /** The bytes that compaction may write. It can take the reserve only if it then frees a pack on this disk. */
  roomForCopies (source: Disk): number {
    return source.device === this.device ? this.free + (this.#hasReserve ? this.#reserveSize : 0) : this.room
  }

  /** True while the space of an unlinked pack is overdue or still expected. Another compaction would only use more. */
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

  /** Ends the claim of a record, whether or not its write succeeded. */
  wrote (bytes: number): void {
    this.claimed -= bytes
    this.#written.total += bytes
  }

  /** Measures the free space. Never rejects. */
  async measure (): Promise<void> {
    const written = this.#written.total
    try {
      this.#space = await this.#fs.space(this.folder)
      this.#written.measured = written
      this.writeFailure = undefined
    } catch (cause) {
      this.writeFailure = new Error(`${this.folder} is not writable (${codeOf(cause) ?? errorText(cause)})`, { cause })
    }
    if (this.#unlinked === undefined) return
    const { at, free } = this.#unlinked
    this.#unlinked = this.#space.free > free || monotonicTime(this.#clock) - at > pauseTime
      ? undefined
      : { at, free: this.#space.free }
  }

  /** Deletes a pack durably, and checks that a full disk gains space. Snapshots can retain an unlinked file. */
  async unlink (path: string, size: number): Promise<void> {
    await this.measure()
    // Other writes to the disk can hide the gain from a small pack.
    const before = this.room < this.packSize && size >= this.packSize / 2 ? this.#space.free : undefined
    const written = this.#written.measured
    await this.#fs.unlink(path)
    await this.#fs.syncFolder(this.folder)
    if (before !== undefined) {
      this.#unlinked = { at: monotonicTime(this.#clock), free: before - (this.#written.total - written) - this.claimed }
    }
    await this.measure()
  }

  /** Resolves when the space of the last unlinked pack has appeared, or is overdue. */
  async waitForSpace (signal: AbortSignal): Promise<void> {
    while (this.awaitsSpace && !this.isPaused) {
      await this.#clock.sleep(200, { signal })
      await this.measure()
    }
  }

  /** Looks for the reserve of an earlier process, and deletes an incomplete one. Never rejects. */
  async findReserve (): Promise<void> {
    await this.#reserveLock.run(async () => {
      const size = await this.#fs.size(this.#reservePath).catch(() => undefined)
      // The reported size of some file systems varies.
      this.#hasReserve = size !== undefined && size >= 0.9 * this.#reserveSize
      this.needsReserve ||= size !== undefined
      if (size !== undefined && !this.#hasReserve) await this.#deleteReserve()
    })
  }

  /** Never rejects. */
  async releaseReserve (): Promise<void> {
    await this.#reserveLock.run(async () => await this.#deleteReserve())
  }

  /** Writes the reserve if it is missing and fits. Its bytes are random, so that compression cannot shrink it. */
  async restoreReserve (signal: AbortSignal): Promise<void> {
    await this.#reserveLock.run(async () => {
      if (!this.#lacksReserve || !this.isWritable || this.free < this.#restoreSpace) return
      // The reserve also looks missing if the disk was just unmounted.
      await this.settings.check()
      const size = this.#reserveSize
      try {
        await withFile(this.#fs.open(this.#reservePath, 'create'), async (file) => {
          for (let at = 0; at < size; at += 1 << 20) {
            signal.throwIfAborted()
            await writeAll(file, [randomBytes(Math.min(1 << 20, size - at))], at)
          }
        })
      } catch (error) {
        await this.#deleteReserve()
        throw error
      }
      await this.measure()
      this.#hasReserve = true
    })
  }

  async #deleteReserve (): Promise<void> {
    this.#hasReserve = await this.#fs.unlink(this.#reservePath)
      .then(() => false, (error: unknown) => this.#hasReserve && codeOf(error) !== 'ENOENT')
    await this.measure()
  }
}
