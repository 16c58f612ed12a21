/** Decides which packs to compact, and runs one audit or compaction at a time. */
import { Mutex } from '../../../src/async/mutex.ts'
import { type AbortOptions, asError } from '../../../src/component.ts'
import { codeOf } from '../../system/files.ts'
import { isDiskFull } from '../disk-full.ts'
import { Audit, type ScanProgress } from './audit.ts'
import { compact, type CompactionContext, type Destination, toOpenPack } from './compaction.ts'
import type { Pack } from './pack.ts'
import { noteFailure } from './scan.ts'

type Selection = (pack: Pack) => boolean

/** Selects the packs of which at least this fraction is dead, and those that are empty, failed or have a gap. */
export const deadBy = (fraction: number): Selection => ({ dead, recordBytes, gap, state }) =>
  (dead > 0 && dead >= fraction * recordBytes) || (!state.isOpen && (recordBytes === 0 || gap !== 0))
  || state.failure !== undefined

const liveFraction = ({ state, recordBytes }: Pack): number => state.used / (recordBytes || 1)

export class Maintenance {
  readonly #context: CompactionContext
  readonly #audit: Audit
  readonly #mutex = new Mutex()

  constructor (context: CompactionContext) {
    this.#context = context
    this.#audit = new Audit(context)
  }

  /** Describes what needs the owner's attention. */
  problems (): readonly string[] {
    const { index, disks } = this.#context
    const failed = [...index.packs.values()].filter(({ isPresent, state }) => isPresent && state.failure !== undefined)
    const free = disks.all.reduce((sum, { isWritable, capacity }) => sum + (isWritable ? capacity : 0), 0)
    const stuck = disks.present.filter(({ settings, totals }) => settings.isDraining === true && totals.live > free)
    return [
      ...disks.all.flatMap(({ failure, writeFailure }) => (failure ?? writeFailure)?.message ?? []),
      ...disks.present.filter(({ isPaused }) => isPaused).map(({ folder }) =>
        `the disk of ${folder} is full, and deleting a pack freed no space. Delete snapshots of its file system`
      ),
      ...stuck.map(({ folder }) =>
        `the other disks have no space for the blocks in ${folder}. Add a disk, or remove pins and run "ipfs gc"`
      ),
      ...failed.slice(0, 1).map(({ path, state }) =>
        `cannot compact ${path}${failed.length > 1 ? ` and ${failed.length - 1} more` : ''}: `
        + `${state.failure?.error.message}. Check the disks`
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
      // A scan does not see uncommitted blocks, and would count an older copy of one as well.
      await writer.commit()
      await this.#audit.run()
      // The open pack cannot be scanned, so it is sealed if the index does not explain it, or if its file is gone.
      const open = writer.openPack
      if (open === undefined || (open.gap === 0 && await this.#isWhole(open))) return
      await writer.seal((pack) => pack === open)
      await this.#audit.run()
    })
  }

  async #isWhole ({ id, state }: Pack): Promise<boolean> {
    return await this.#context.reader.isValid({ pack: id, offset: 0, length: state.size }, 0)
  }

  async restoreReserves (): Promise<void> {
    await this.#exclusive(async () => await this.#context.disks.restoreReserves(this.#context.signal))
  }

  /** Compacts the emptiest selected pack that is due. Returns false if there is none, or if the disks are full. */
  async compactNext (isSelected: Selection): Promise<boolean> {
    const { disks, now } = this.#context
    return await this.#exclusive(async () => {
      const [pack] = this.#emptiestFirst((one) =>
        isSelected(one) && !one.disk.awaitsSpace && (one.state.failure?.retryAt ?? -Infinity) <= now()
        && disks.canCopy(one.state.used, one.disk)
      )
      return pack !== undefined && !isDiskFull(await this.#compact(pack, toOpenPack(this.#context)))
    })
  }

  /** Compacts all packs that are selected now. It continues after a failure, and then rejects with the first one. */
  async compactAll (
    isSelected: Selection,
    { signal }: AbortOptions,
    destination = toOpenPack(this.#context)
  ): Promise<void> {
    const { index, disks, writer } = this.#context
    let failure: Error | undefined
    const packs = await this.#exclusive(async () => {
      await writer.commit()
      // Otherwise, the open pack would receive blocks and then be copied again.
      await writer.seal(isSelected)
      disks.requireAll()
      return this.#emptiestFirst(isSelected)
    })
    for (const pack of packs) {
      signal?.throwIfAborted()
      const error = await this.#exclusive(async () => {
        if (!index.packs.has(pack.id) || pack.state.disk === undefined) return undefined
        await pack.disk.waitForSpace(this.#context.signal)
        return pack.disk.isPaused ? new Error(this.problems().join('; ')) : await this.#compact(pack, destination)
      })
      failure ??= error
    }
    if (failure !== undefined) throw failure
  }

  /** Removes every dead byte, because older copies of a deleted block can be in any pack. */
  async purge (): Promise<void> {
    const { fs, disks } = this.#context
    await this.audit()
    await this.compactAll(deadBy(0), {})
    disks.requireAll()
    if (this.#audit.strayCopies.length > 0) throw new Error(this.problems().join('; '))
    // A killed process may have unlinked a pack without syncing its folder.
    for (const { folder } of disks.all) await fs.syncFolder(folder)
  }

  #emptiestFirst (isSelected: Selection): readonly Pack[] {
    return [...this.#context.index.packs.values()].filter((pack) => pack.isPresent && isSelected(pack))
      .sort((one, other) => liveFraction(one) - liveFraction(other))
  }

  /** Returns the error if the pack was kept. */
  async #compact (pack: Pack, destination: Destination): Promise<Error | undefined> {
    try {
      await compact(this.#context, pack, destination)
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
