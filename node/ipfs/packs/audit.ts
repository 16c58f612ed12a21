/** Compares the index with the packs, and scans the packs whose bytes the index does not account for. */
import { join } from 'node:path'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { isDiskFull } from '../disk-full.ts'
import type { Disk } from './disk.ts'
import { Pack } from './pack.ts'
import { packIdOf } from './records.ts'
import { noteFailure, scan, type ScanContext } from './scan.ts'

/** Receives the number of bytes scanned so far, and the total number of bytes to scan. */
export type ScanProgress = (done: number, total: number) => void

interface PackFile {
  readonly disk: Disk
  /** The file size in bytes. Undefined if `stat` failed. */
  readonly size: number | undefined
}

/** Audits the packs. The caller must run only one audit or compaction at a time. */
export class Audit {
  /** If a pack exists on several disks, only its longest file is used. These are the paths of the ignored files. */
  strayCopies: readonly string[] = []
  readonly #context: ScanContext
  /**
   * The `gap` (bytes that the index does not account for) of each pack after its last scan. While the gap is unchanged,
   * another scan would only find the same duplicates or damage.
   */
  #scannedGaps = new WeakMap<Pack, number>()

  constructor (context: ScanContext) {
    this.#context = context
  }

  /**
   * Runs a full audit, which reads the whole index. Afterwards, every intact, undeleted block in a readable pack has an
   * index entry.
   */
  async run (): Promise<void> {
    const { index, newer, signal } = this.#context
    await this.compareLengths()
    await index.recount(signal)
    for (const pack of index.packs.values()) {
      if (!pack.isPresent || pack.state.isOpen) continue
      const isUnscanned = pack.gap !== 0 && pack.gap !== this.#scannedGaps.get(pack)
      if (isUnscanned || pack.isInDoubt) await this.rescan(pack)
      if (pack.gap === 0) await newer.unflag(pack)
    }
  }

  async rescan (pack: Pack): Promise<void> {
    if (await this.#scan(pack, 0)) this.#scannedGaps.set(pack, pack.gap)
  }

  /**
   * Compares the size of each pack with the length that the index has recorded for it. Indexes the extra bytes of
   * longer packs, and reports the packs that are shorter or missing.
   */
  async compareLengths (onProgress?: ScanProgress): Promise<void> {
    const { index, disks, newer, signal, onDamage } = this.#context
    await newer.recordIndexed(index, signal)
    const listed = disks.present
    const packs = await this.#findPacks(listed)
    const excess = ({ state: { size, indexed = 0 } }: Pack): number => size - indexed
    const longer = packs.filter((pack) => pack.isPresent && excess(pack) > 0)
    const total = longer.reduce((sum, pack) => sum + excess(pack), 0)
    const scanLonger = async (): Promise<void> => {
      let done = 0
      for (const pack of longer) {
        onProgress?.(done, total)
        done += excess(pack)
        await this.#scan(pack, pack.state.indexed ?? 0)
      }
    }
    // If the index does not know one of the packs, the index is incomplete and cannot show whether other packs are
    // missing. In that case, scan through `onDamage`, so that the pins are checked afterwards.
    await (longer.some(({ state }) => state.indexed === undefined) ? onDamage(scanLonger) : scanLonger())

    // A pack that was not found counts as lost only if all disks are present. Otherwise, it may be on a missing disk,
    // so it keeps its index entries and deletion marks.
    const hasAllDisks = disks.missing.length === 0 && disks.present.every((disk) => listed.includes(disk))
    const lost = packs.filter((pack) => pack.isPresent ? excess(pack) < 0 : hasAllDisks)
    // After a loss, allow all packs to be scanned again. A duplicate that an earlier scan ignored may now be the only
    // copy of its block.
    if (lost.length > 0) this.#scannedGaps = new WeakMap()
    const acceptLosses = async (): Promise<void> => {
      for (const pack of lost) await (pack.isPresent ? this.#scan(pack, 0) : index.forget(pack))
    }
    const needed = lost.filter(({ state }) => state.used !== 0)
    if (needed.length === 0) return await acceptLosses()
    this.#context.log.warn('packs that are missing or too short: %d. Checking all pins', needed.length)
    await onDamage(acceptLosses)
  }

  /** Updates the disk and the size of each sealed pack, including new ones, and returns these packs. */
  async #findPacks (disks: readonly Disk[]): Promise<readonly Pack[]> {
    const { packs: known } = this.#context.index
    const packs = [...known.values()].filter(({ state }) => !state.isOpen)
    const files = await this.#listFiles(disks)
    for (const id of files.keys()) {
      if (known.has(id)) continue
      const pack = new Pack(id)
      known.set(id, pack)
      packs.push(pack)
    }
    for (const pack of packs) {
      const file = files.get(pack.id)
      // If the size is unknown, use the indexed length plus one. This triggers a scan, which reads the pack or reports
      // the error.
      if (file !== undefined) pack.update({ disk: file.disk, size: file.size ?? (pack.state.indexed ?? 0) + 1 })
      else if (pack.isPresent && disks.includes(pack.disk)) pack.update({ disk: undefined })
    }
    return packs
  }

  async #listFiles (disks: readonly Disk[]): Promise<ReadonlyMap<string, PackFile>> {
    const files = new Map<string, PackFile>()
    const strayCopies: string[] = []
    for (const disk of disks) {
      const names = await disk.fs.list(disk.folder).catch(async (error: unknown) => {
        await this.#context.disks.lose(disk, error)
        return []
      })
      await forEachConcurrently(names, 8, async (name) => {
        const id = packIdOf(name)
        if (id === undefined) return
        const file = { disk, size: await disk.fs.size(join(disk.folder, name)).catch(() => undefined) }
        const other = files.get(id)
        const [used, stray] = other !== undefined && (other.size ?? 0) >= (file.size ?? 0)
          ? [other, file]
          : [file, other]
        files.set(id, used)
        if (stray !== undefined) strayCopies.push(join(stray.disk.folder, name))
      })
    }
    this.strayCopies = strayCopies
    return files
  }

  /**
   * Scans a pack, and returns false if the scan did not reach the end. Errors are recorded on the pack, because one bad
   * pack must not make the other packs unavailable.
   */
  async #scan (pack: Pack, from: number): Promise<boolean> {
    const { index, onDamage } = this.#context
    try {
      const { readError } = await scan(this.#context, pack, from)
      if (readError === undefined) pack.update({ failure: undefined })
      else noteFailure(this.#context, pack, readError)
      return true
    } catch (error) {
      if (index.damage !== undefined) throw index.damage
      if (isDiskFull(error)) await this.#context.disks.releaseReserves()
      noteFailure(this.#context, pack, error)
      if (pack.state.failure?.attempts === 1) await onDamage(async () => {})
      return false
    }
  }
}
