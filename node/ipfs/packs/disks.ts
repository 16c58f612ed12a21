/** Manages the disks of a pack store: detects when they go missing or return, and selects the disk for new blocks. */
import { asError, errorText, type Logger, monotonicTime } from '../../../src/base/component.ts'
import { lacksDescriptors } from '../../system/files.ts'
import type { DiskAge } from '../disks/counter.ts'
import { Disk, type DiskComponents, type DiskSettings } from './disk.ts'
import { packIdOf } from './records.ts'

export interface DisksComponents extends DiskComponents {
  readonly log: Logger
  /** Called with the IDs of a disk's packs before the disk is used, if its counter differs from the pin database's. */
  readonly onMismatch: (age: DiskAge, packs: readonly string[]) => Promise<void>
  /** Called when a disk with packs goes missing. It must call `remove`, which makes the disk's blocks unavailable. */
  readonly onLoss: (error: unknown, remove: () => void) => Promise<void>
  /** Called when a disk has been added to the store, has been removed from it, or is available again. */
  readonly onChange: () => void
}

export interface ReserveOptions {
  /** The folders of the peer's databases. Their disks also get a reserve file. @default none */
  readonly databaseFolders?: readonly string[] | undefined
  /**
   * Whether to create reserve files. A format conversion turns this off, because it must also work on a nearly full
   * disk.
   * @default true
   */
  readonly createsReserves?: boolean | undefined
}

/** How long a disk is avoided for new blocks after a write to it has failed, in ms. */
const avoidTime = 600_000

const firstOfEachDevice = (disks: readonly Disk[]): readonly Disk[] =>
  disks.filter((disk, index) => !disks.slice(0, index).some(({ device }) => device === disk.device))

export class Disks {
  all: readonly Disk[] = []
  /** A counter that increases whenever a disk is attached, or returns. */
  attachments = 0
  readonly #components: DisksComponents
  /** The disks of the databases. They hold no packs, only a reserve. */
  readonly #databases: readonly Disk[]
  readonly #createsReserves: boolean
  #current: Disk | undefined

  constructor (components: DisksComponents, { databaseFolders = [], createsReserves = true }: ReserveOptions) {
    this.#createsReserves = createsReserves
    const { fs, clock } = this.#components = components
    this.#databases = databaseFolders.map((folder) => new Disk({ folder, check: async () => {} }, { fs, clock }))
  }

  get present (): readonly Disk[] {
    return this.all.filter(({ failure }) => failure === undefined)
  }

  /** The missing disks that may have packs. */
  get missing (): readonly Disk[] {
    return this.all.filter(({ failure, isEmpty }) => failure !== undefined && !isEmpty)
  }

  /**
   * The present disks that hold packs, or all present disks if none does. Requests wait only for these disks, so that
   * an empty disk causes no delay if it hangs.
   */
  get inUse (): readonly Disk[] {
    const used = this.present.filter(({ totals }) => totals.packs > 0)
    return used.length > 0 ? used : this.present
  }

  get hasWritable (): boolean {
    return this.#writable.length > 0
  }

  get #writable (): readonly Disk[] {
    return this.all.filter(({ isWritable }) => isWritable)
  }

  /**
   * Returns the total live or dead bytes. Dead bytes on a disk that accepts no writes are excluded, because compaction
   * cannot reclaim them.
   */
  total (name: 'live' | 'dead'): number {
    const counts = (disk: Disk): boolean =>
      disk.failure === undefined && (name === 'live' || disk.writeFailure === undefined)
    return this.all.reduce((sum, disk) => sum + (counts(disk) ? disk.totals[name] : 0), 0)
  }

  /**
   * Returns the number of bytes that would be available to new blocks after compaction. Throws if no disk is writable.
   */
  capacity (): number {
    this.requireAny()
    const failure = this.present.find(({ writeFailure }) => writeFailure !== undefined)?.writeFailure
    if (failure !== undefined && this.#writable.length === 0) throw failure
    const mostFirst = this.#writable.toSorted((one, other) => other.capacity - one.capacity)
    return firstOfEachDevice(mostFirst).reduce((sum, { capacity }) => sum + capacity, 0)
  }

  requireAny (): void {
    if (this.present.length === 0) throw this.all[0]?.failure ?? new Error('the store has no disk')
  }

  requireAll (): void {
    const cause = this.missing[0]?.failure
    if (cause !== undefined) throw new Error(`nothing is deleted while a disk is missing: ${cause.message}`, { cause })
  }

  /**
   * Applies a new list of disks, and stops using any disk that the list omits. With `isUpgrade`, a disk that has no
   * counter counts as in sync with the pin database.
   */
  async set (list: readonly DiskSettings[], isUpgrade = false): Promise<void> {
    const disks: Disk[] = []
    for (const settings of list) {
      const disk = this.all.find(({ folder }) => folder === settings.folder) ?? new Disk(settings, this.#components)
      disk.settings = settings
      if (!this.all.includes(disk)) await this.#attach(disk, isUpgrade)
      disks.push(disk)
    }
    const removed = this.all.filter((disk) => !disks.includes(disk))
    for (const disk of removed) await this.lose(disk, new Error(`${disk.folder} was removed from the store`))
    if (removed.length > 0 || disks.length !== this.all.length) this.#components.onChange()
    this.all = disks
  }

  /** Checks that disks are still there. */
  async check (disks = this.present): Promise<void> {
    await Promise.all(disks.map(async (disk) => {
      await disk.check().catch(async (error: unknown) => await this.lose(disk, error))
    }))
  }

  /** Attaches the missing disks that are available again. Then probes and measures all present disks. */
  async reattach (): Promise<void> {
    for (const disk of this.all) {
      if (disk.failure === undefined || !await this.#attach(disk)) continue
      this.#components.log.warn('%s is available again', disk.folder)
      this.#components.onChange()
    }
    await Promise.all([this.probe(), this.measure()])
  }

  /** Tests the disks on which a write has failed. Never rejects. */
  async probe (): Promise<void> {
    await Promise.all(this.present.map(async (disk) => await disk.probe()))
  }

  /** Advances the counters of the disks that were used. Never rejects. */
  async count (when: 'advanceIfDue' | 'flush'): Promise<void> {
    const working = this.present.filter(({ writeFailure }) => writeFailure === undefined)
    await Promise.all(working.map(async ({ counter }) => await counter?.[when]()))
  }

  close (): void {
    for (const { health } of [...this.all, ...this.#databases]) health.close()
  }

  async #attach (disk: Disk, isUpgrade = false): Promise<boolean> {
    const { log, onMismatch } = this.#components
    try {
      await disk.check()
      const names = await disk.fs.list(disk.folder)
      const packs = names.flatMap((name) => packIdOf(name) ?? [])
      disk.isEmpty = packs.length === 0
      await disk.counter?.compare(names, isUpgrade, async (age) => {
        if (age === 'newer' && packs.length === 0) return
        log.warn('%s is %s than the pin database: checking all pins', disk.folder, age)
        await onMismatch(age, packs)
      })
    } catch (error) {
      disk.failure = asError(error)
      return false
    }
    await disk.measure()
    await disk.findReserve()
    disk.failure = undefined
    this.attachments++
    return true
  }

  /** Marks a disk as missing. Rethrows `error` instead if it only means that the process is out of file descriptors. */
  async lose (disk: Disk, error: unknown): Promise<void> {
    if (lacksDescriptors(error)) throw error
    if (disk.failure !== undefined) return
    const remove = (): void => void (disk.failure = asError(error))
    if (disk.totals.packs === 0) return remove()
    this.#components.log.warn('the blocks in %s are unavailable: %s', disk.folder, errorText(error))
    await this.#components.onLoss(error, remove)
  }

  /** Measures the free space of the disks. Never rejects. */
  async measure (disks = this.present): Promise<void> {
    await Promise.all(disks.map(async (disk) => await disk.measure()))
  }

  /**
   * Returns a disk with enough free space. Keeps choosing the same disk until it is full, so that the blocks of a pin
   * stay together.
   */
  choose (bytes: number, roomOf = (disk: Disk) => disk.room): Disk | undefined {
    // Hold back space for the reserves now, because a fast upload can fill a small disk before `restoreReserves` runs.
    if (this.#current?.needsReserve !== true) this.#planReserves()
    const fits = (disk: Disk): boolean => disk.isWritable && roomOf(disk) >= bytes
    const isSound = ({ failedAt }: Disk): boolean => monotonicTime(this.#components.clock) - failedAt > avoidTime
    if (this.#current !== undefined && fits(this.#current) && isSound(this.#current)) return this.#current
    const emptiestFirst = this.all.filter(fits).sort((one, other) => roomOf(other) - roomOf(one))
    return this.#current = emptiestFirst.find((disk) => isSound(disk) && !disk.health.isSlow) ?? emptiestFirst[0]
  }

  /** Returns true if the disks have space for the bytes that a compaction on `source` has to copy. */
  canCopy (bytes: number, source: Disk): boolean {
    return bytes <= 0 || this.#writable.some((disk) => disk.roomForCopies(source) >= bytes)
  }

  /** Deletes the reserves of the disks that are full. Never rejects. */
  async releaseReserves (): Promise<void> {
    const disks = [...this.present, ...this.#databases]
    for (const disk of disks) await disk.measure()
    const full = disks.filter(({ free, packSize }) => free < 2 * packSize)
    // This runs after a write has failed for lack of space. If no disk looks full, the cause may be a quota, which the
    // free space does not show. The full disk is then unknown, so release all reserves.
    for (const disk of full.length > 0 ? full : disks) await disk.releaseReserve()
  }

  /**
   * Sets `needsReserve` on the disks that need a reserve, which makes them hold back space for it, and returns them. No
   * reserve is needed until the store holds enough data to fill one pack.
   */
  #planReserves (): readonly Disk[] {
    const stored = this.total('live') + this.total('dead')
    const isDue = ({ failure, needsReserve, appended, packSize }: Disk): boolean =>
      failure === undefined && (needsReserve || Math.max(stored, appended) >= packSize)
    if (!this.#createsReserves || !this.all.some(isDue)) return []
    const disks = firstOfEachDevice([...this.#writable, ...this.#databases])
    for (const disk of disks) disk.needsReserve = true
    return disks
  }

  /** Writes the reserves that are missing. Never rejects. */
  async restoreReserves (signal: AbortSignal): Promise<void> {
    if (this.#planReserves().length === 0) return
    // Measure the database folders to get their device IDs, so that a device that also holds packs gets only one
    // reserve.
    for (const disk of this.#databases) await disk.measure()
    for (const disk of this.#planReserves()) {
      await disk.findReserve()
      await disk.restoreReserve(signal).catch((error: unknown) => {
        this.#components.log.debug('failed to write the reserve in %s: %s', disk.folder, errorText(error))
      })
    }
  }
}
