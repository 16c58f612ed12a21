/** Decides which packs to compact, and runs one audit or compaction at a time. */
import { Mutex } from '../../../src/base/async/mutex.ts'
import { type AbortOptions, asError } from '../../../src/base/component.ts'
import type { ErasedBlock } from '../../../src/content/ipfs/embedded/block-storage.ts'
import { codeOf } from '../../system/files.ts'
import { isDiskFull } from '../disk-full.ts'
import { damageProblem } from '../disks/damaged-blocks.ts'
import { Audit, type ScanProgress } from './audit.ts'
import { compact, DamagedPackError, type Purpose, toOpenPack } from './compaction.ts'
import { packsWithCopies } from './erased-copies.ts'
import type { CompactionContext, Destination } from './mover.ts'
import type { Pack } from './pack.ts'
import { noteFailure } from './scan.ts'

type Selection = (pack: Pack) => boolean

/**
 * Selects the packs in which at least `fraction` of the bytes are dead. Also selects sealed packs that are empty or
 * have bytes that the index does not account for, and packs whose last scan or compaction failed.
 */
export const deadBy = (fraction: number): Selection => ({ dead, recordBytes, gap, state }) =>
  (dead > 0 && dead >= fraction * recordBytes) || (!state.isOpen && (recordBytes === 0 || gap !== 0))
  || state.failure !== undefined

/** Returns true if compacting the pack can free space. A damaged pack, or one on an unwritable disk, would be kept. */
export const yieldsSpace = ({ isHeld, disk }: Pack): boolean => !isHeld && disk.writeFailure === undefined

const isDraining = ({ disk }: Pack): boolean => disk.settings.isDraining === true

const liveFraction = ({ state, recordBytes }: Pack): number => state.used / (recordBytes || 1)

const keptText = ({ path, state }: Pack, others = 0): string =>
  `cannot compact ${path}${others > 0 ? ` and ${others} more` : ''}: ${state.failure?.error.message}. Check the disks`

export interface CompactOptions extends AbortOptions {
  /** Where the live blocks are moved. @default the pack that is open for writing */
  readonly destination?: Destination
  /** Called for each pack that was kept because of damage. @default such a pack makes the compaction fail */
  readonly onDamaged?: (path: string, reason: string) => void
}

export class Maintenance {
  readonly #context: CompactionContext
  readonly #audit: Audit
  readonly #mutex = new Mutex()

  constructor (context: CompactionContext) {
    this.#context = context
    this.#audit = new Audit(context)
  }

  /** Returns a message for each problem with the disks or packs that the operator should fix. */
  problems (): readonly string[] {
    const { index, disks } = this.#context
    const present = [...index.packs.values()].filter(({ isPresent }) => isPresent)
    const failed = present.filter(({ state }) => state.failure !== undefined)
    const damaged = Map.groupBy(present.filter(({ state }) => state.damaged > 0), ({ disk }) => disk.folder)
    const free = disks.all.reduce((sum, { isWritable, capacity }) => sum + (isWritable ? capacity : 0), 0)
    const stuck = disks.present.filter(({ settings, totals }) => settings.isDraining === true && totals.live > free)
    return [
      ...disks.all.flatMap(({ failure, writeFailure }) => (failure ?? writeFailure)?.message ?? []),
      ...disks.present.filter(({ isPaused }) => isPaused).map(({ folder }) =>
        `the disk of ${folder} is full, and deleting a pack freed no space. Delete snapshots of its file system`
      ),
      ...stuck.map(({ folder }) =>
        `the other disks have no space for the blocks in ${folder}. Add a disk, or remove files and run "ipfs gc"`
      ),
      ...failed.slice(0, 1).map((pack) => keptText(pack, failed.length - 1)),
      ...Array.from(
        damaged,
        ([folder, packs]) => damageProblem(packs.reduce((sum, { state }) => sum + state.damaged, 0), folder)
      ),
      ...this.#audit.strayCopies.slice(0, 1).map((path) =>
        `${path} also exists on another disk. Move this copy out of the store`
      )
    ]
  }

  async recover (onProgress?: ScanProgress): Promise<void> {
    await this.#exclusive(async () => await this.#audit.compareLengths(onProgress))
  }

  async idle (): Promise<void> {
    await this.#exclusive(async () => {})
  }

  async audit (): Promise<void> {
    const { disks, writer } = this.#context
    await this.#exclusive(async () => {
      await disks.check()
      await disks.reattach()
      // Commit pending writes first. A scan does not see uncommitted blocks, so if it found an older copy of one, that
      // block would be counted twice.
      await writer.commit()
      await this.#audit.run()
      // The open pack cannot be scanned. Seal it if the index does not account for all its bytes, or if its file is
      // gone.
      const open = writer.openPack
      if (open === undefined || (open.gap === 0 && await this.#isWhole(open))) return
      await writer.seal((pack) => pack === open)
      await this.#audit.run()
    })
  }

  /** Rescans the packs with damaged bytes that may only have been misread (see `Doubt`), if their next scan is due. */
  async rescan (): Promise<void> {
    const { index, now } = this.#context
    const isDue = ({ isPresent, isInDoubt, state: { doubt, failure } }: Pack): boolean =>
      isPresent && isInDoubt && Math.max(doubt?.scanAt ?? 0, failure?.retryAt ?? -Infinity) <= now()
    for (const pack of [...index.packs.values()].filter(isDue)) {
      await this.#exclusive(async () => {
        if (isDue(pack)) await this.#audit.rescan(pack)
      })
    }
  }

  async #isWhole ({ id, state }: Pack): Promise<boolean> {
    return await this.#context.reader.isValid({ pack: id, offset: 0, length: state.size }, 0)
  }

  async restoreReserves (): Promise<void> {
    await this.#exclusive(async () => await this.#context.disks.restoreReserves(this.#context.signal))
  }

  /**
   * Compacts one pack: the emptiest of the selected packs that can be compacted now. Returns false if there is none, or
   * if the disks are full.
   */
  async compactNext (isSelected: Selection): Promise<boolean> {
    const { disks, now } = this.#context
    return await this.#exclusive(async () => {
      const [pack] = this.#emptiestFirst((one) =>
        isSelected(one) && !one.disk.awaitsSpace && (one.state.failure?.retryAt ?? -Infinity) <= now()
        && disks.canCopy(one.state.used, one.disk)
        && (isDraining(one) || yieldsSpace(one))
      )
      return pack !== undefined && !isDiskFull(await this.#compact(pack, isDraining(pack) ? 'move' : 'space'))
    })
  }

  /**
   * Compacts all packs that are selected now. If a pack fails, it compacts the rest, and then throws the first error.
   */
  async compactAll (
    isSelected: Selection,
    purpose: Purpose,
    { signal, destination, onDamaged }: CompactOptions = {}
  ): Promise<void> {
    const { index, disks, writer } = this.#context
    let failure: Error | undefined
    const packs = await this.#exclusive(async () => {
      await writer.commit()
      // Seal the open pack if it is selected. Otherwise, it would receive blocks that are then copied again.
      await writer.seal(isSelected)
      disks.requireAll()
      return this.#emptiestFirst(isSelected)
    })
    for (const pack of packs) {
      signal?.throwIfAborted()
      const error = await this.#exclusive(async () => {
        if (!index.packs.has(pack.id) || pack.state.disk === undefined) return undefined
        await pack.disk.waitForSpace(this.#context.signal)
        if (pack.disk.isPaused) return new Error(this.problems().join('; '))
        return await this.#compact(pack, purpose, destination)
      })
      if (!(error instanceof DamagedPackError)) failure ??= error
      else if (onDamaged !== undefined) onDamaged(pack.path, error.message)
      else failure ??= new Error(keptText(pack), { cause: error })
    }
    if (failure !== undefined) throw failure
  }

  /** Removes the dead bytes from the packs that may hold one of the `erased` blocks, or by default from all packs. */
  async purge (erased?: readonly ErasedBlock[]): Promise<void> {
    const { disks } = this.#context
    const { attachments } = disks
    await this.audit()
    // The set of packs stays valid while they are compacted, because compaction never copies a deleted block into
    // another pack.
    const packs = erased && await this.#exclusive(async () => await packsWithCopies(this.#context, erased))
    await this.compactAll(packs === undefined ? deadBy(0) : (pack) => packs.has(pack), 'erase')
    // Start again if a disk has returned meanwhile, because the steps above skip the packs of a missing disk.
    if (disks.attachments !== attachments) return await this.purge(erased)
    disks.requireAll()
    if (this.#audit.strayCopies.length > 0) throw new Error(this.problems().join('; '))
    // Sync the folders to make all deletions durable. A killed process may have deleted a pack without syncing.
    for (const { fs, folder, isEmpty, writeFailure } of disks.present) {
      if (!isEmpty || writeFailure === undefined) await fs.syncFolder(folder)
    }
  }

  #emptiestFirst (isSelected: Selection): readonly Pack[] {
    return [...this.#context.index.packs.values()].filter((pack) => pack.isPresent && isSelected(pack))
      .sort((one, other) => liveFraction(one) - liveFraction(other))
  }

  /** Compacts a pack. Returns the error if the compaction failed. */
  async #compact (pack: Pack, purpose: Purpose, destination = toOpenPack(this.#context)): Promise<Error | undefined> {
    try {
      await compact(this.#context, pack, destination, purpose)
      pack.update({ failure: undefined })
      return undefined
    } catch (error) {
      if (this.#context.index.damage !== undefined) throw error
      if (codeOf(error) === 'ENOENT') this.#context.requestAudit()
      noteFailure(this.#context, pack, error)
      return asError(error)
    }
  }

  async #exclusive<T> (work: () => Promise<T>): Promise<T> {
    return await this.#mutex.run(async () => {
      this.#context.signal.throwIfAborted()
      return await work()
    })
  }
}
