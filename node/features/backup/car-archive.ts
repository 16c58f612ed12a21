/**
 * The blocks of a backup, in numbered CAR files. A file is written as `N.partial`, and becomes `N.car` once it is
 * synced and has its index `N.index`. After that, it never changes.
 */
import type { CID } from 'multiformats/cid'
import { appendFileSync } from 'node:fs'
import { type FileHandle, open, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { Mutex } from '../../../src/base/async/mutex.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { carBlock } from '../../../src/content/ipfs/dag/car-writer.ts'
import type { BlockArchive } from '../../../src/features/backup/archive.ts'
import { matchesCid } from '../../../src/model/blocks/block.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { bytesIfExists, codeOf, withHandle, writeAtomic } from '../../system/files.ts'
import { syncFolder } from '../../system/fsync-directory.ts'
import { rename } from '../../system/rename.ts'
import { BlockIndex, type Place } from './block-index.ts'
import { decodeIndex, encodeIndex, endOf, type Entry, entryAfter, header, scanCar } from './car-index.ts'

/** A CAR file is finished when it reaches either limit. This bounds memory use and the recovery work after a crash. */
const [maxBytes, maxBlocks] = [256 * 2 ** 20, 10_000]

/** A block of up to this many bytes is written synchronously, because the thread pool costs more than the write. */
const smallBlock = 65_536

interface OpenFile {
  readonly file: number
  readonly handle: FileHandle
}

export interface ArchiveOptions extends AbortOptions {
  /** Whether the archive may change its files. If true, the caller must hold the lock of the backup. */
  readonly isWritable: boolean
}

export interface DamagedCar {
  readonly path: string
  /** The number of blocks in this file that cannot be read and have no intact copy in another file. */
  readonly lost: number
  /** Whether any block of this file can still be read. */
  readonly hasIntactBlocks: boolean
}

export interface FilePart {
  /** The offset at which to start. @default 0 */
  readonly from?: number
  /** The part ends with the first block that reaches this offset. @default the end of the file */
  readonly to?: number
  readonly onBlock?: (cid: CID) => void
}

export interface FileCheck {
  /** The offset at which the last hashed block ends. */
  readonly end: number
  readonly damage: DamagedCar | undefined
}

/**
 * An error handler that ignores errors which mean lost data (a missing or unreadable file), and rethrows all others.
 */
export function ifLost (error: unknown): undefined {
  if (!['ENOENT', 'EIO', 'EBADMSG'].includes(codeOf(error) ?? '')) throw error
}

export class CarArchive implements BlockArchive {
  /** The bytes of the blocks that were written and read since the archive was opened. */
  readonly bytes = { written: 0, read: 0 }
  /** The length that each file with blocks had, or should have had, when the archive was opened. Oldest first. */
  readonly oldFiles = new Map<number, number>()
  #blocksWritten = 0
  readonly #folder: string
  readonly #options: ArchiveOptions
  readonly #index = new BlockIndex()
  readonly #files: number[]
  readonly #partial: Set<number>
  /** Serializes all access to the files. */
  readonly #mutex = new Mutex()
  #writing: (OpenFile & { readonly entries: Entry[] }) | undefined
  #reading: OpenFile | undefined
  /**
   * The error that blocks further writes. After a failed write, the end of the current file is unknown until the
   * archive is opened again.
   */
  #failure: { readonly error: unknown } | undefined

  private constructor (folder: string, names: readonly string[], options: ArchiveOptions) {
    const numbers = (pattern: RegExp): Set<number> =>
      new Set(names.map((name) => Number(pattern.exec(name)?.[1])).filter((file) => file > 0))
    this.#folder = folder
    this.#options = options
    this.#files = [...numbers(/^(\d{6,9})\.(?:car|index|partial)$/)].toSorted((one, other) => one - other)
    // Ignore `N.partial` if `N.car` exists. Both can exist in a mirror of the backup folder, if the mirror was updated
    // without deleting old files.
    const finished = numbers(/^(\d{6,9})\.car$/)
    this.#partial = new Set([...numbers(/^(\d{6,9})\.partial$/)].filter((file) => !finished.has(file)))
  }

  static async open (folder: string, options: ArchiveOptions): Promise<CarArchive> {
    const archive = new CarArchive(folder, await readdir(folder), options)
    for (const file of archive.#files) {
      options.signal?.throwIfAborted()
      const entries = await archive.#entriesOf(file)
      for (const entry of entries) archive.#record(file, entry)
      if (entries.length > 0) archive.oldFiles.set(file, endOf(entries.at(-1)))
    }
    return archive
  }

  /** The number of blocks that are not known to be damaged, and the number written since the archive was opened. */
  get blocks (): { readonly intact: number, readonly written: number } {
    return { intact: this.#index.intact, written: this.#blocksWritten }
  }

  stat (cid: CID): Place | undefined {
    const place = this.#index.get(cid)
    return place?.isDamaged === false ? place : undefined
  }

  /** Reads a block, even one that is marked as damaged, because the fault may have been temporary (a bad cable). */
  async get (cid: CID): Promise<Uint8Array | undefined> {
    const place = this.#index.get(cid)
    if (place === undefined) return undefined
    const bytes = await this.#read(place.file, place.offset, place.size)
    if (bytes !== undefined && await matchesCid(cid, bytes)) return bytes
    this.#record(place.file, { ...place, cid, isDamaged: true })
    return undefined
  }

  async put (block: Block): Promise<void> {
    await this.#mutex.run(async () => {
      if (this.#failure !== undefined) throw this.#failure.error
      if (this.stat(block.cid) !== undefined) return
      try {
        const { file, handle, entries } = this.#writing ?? await this.#begin()
        const entry = entryAfter(entries.at(-1), block)
        if (entry.size <= smallBlock) appendFileSync(handle.fd, carBlock(block))
        else await handle.appendFile(carBlock(block))
        this.#record(file, entry)
        this.bytes.written += entry.size
        this.#blocksWritten++
        if (entries.push(entry) >= maxBlocks || endOf(entry) >= maxBytes) await this.#finishCurrent()
      } catch (error) {
        this.#failure = { error }
        throw error
      }
    })
  }

  /** Hashes every block. */
  async verify (): Promise<readonly DamagedCar[]> {
    const damaged: DamagedCar[] = []
    // Newer files come first, because they have the replacements for damaged blocks.
    for (const file of this.#files.toReversed()) {
      const { damage } = await this.verifyFile(file)
      if (damage !== undefined) damaged.unshift(damage)
    }
    return damaged
  }

  /**
   * Hashes blocks of one file. Damage is recorded in its index, so that the next backup writes those blocks again.
   */
  async verifyFile (file: number, { from = 0, to = Infinity, onBlock }: FilePart = {}): Promise<FileCheck> {
    const before = await this.#entriesOf(file)
    const entries = [...before]
    let isStandard = from > 0 || (await this.#read(file, 0, header.length))?.equals(header) === true
    let end = Infinity
    for (const [at, entry] of before.entries()) {
      if (endOf(entry) <= from) continue
      this.#options.signal?.throwIfAborted()
      const { cid, offset } = entry
      const start = endOf(before[at - 1])
      const section = await this.#read(file, start, endOf(entry) - start)
      const bytes = section?.subarray(offset - start)
      const checked = { ...entry, isDamaged: bytes === undefined || !await matchesCid(cid, bytes) }
      isStandard &&= bytes !== undefined && !checked.isDamaged && section?.equals(carBlock({ cid, bytes })) === true
      entries[at] = checked
      this.#record(file, checked)
      onBlock?.(cid)
      if (endOf(entry) < to) continue
      end = endOf(entry)
      break
    }
    if (entries.some(({ isDamaged }, at) => isDamaged !== before[at]?.isDamaged)) await this.#saveIndex(file, entries)
    const lost = entries.filter(({ cid, isDamaged }) => isDamaged && this.stat(cid) === undefined).length
    const hasIntactBlocks = entries.some(({ isDamaged }) => !isDamaged)
    return {
      end: Math.min(end, endOf(entries.at(-1))),
      damage: isStandard || entries.length === 0 ? undefined : { path: this.#pathOf(file), lost, hasIntactBlocks }
    }
  }

  /** Makes the blocks that were written so far durable. */
  async flush (): Promise<void> {
    await this.#mutex.run(async () => {
      if (this.#failure !== undefined) throw this.#failure.error
      await this.#finishCurrent().catch((error: unknown) => {
        this.#failure = { error }
        throw error
      })
    })
  }

  /** Makes all written blocks durable, and closes the files. */
  async close (): Promise<void> {
    await this.#mutex.run(async () => {
      try {
        if (this.#failure === undefined) await this.#finishCurrent()
      } finally {
        this.#failure ??= { error: new Error('the backup is closed') }
        await this.#writing?.handle.close()
        await this.#reading?.handle.close()
      }
    })
  }

  #pathOf (file: number, extension = this.#partial.has(file) ? 'partial' : 'car'): string {
    return join(this.#folder, `${String(file).padStart(6, '0')}.${extension}`)
  }

  /**
   * Adds a block to the index. A damaged entry does not replace the entry of an intact copy that is stored elsewhere.
   */
  #record (file: number, entry: Entry): void {
    const intact = entry.isDamaged ? this.stat(entry.cid) : undefined
    if (intact === undefined || (intact.file === file && intact.offset === entry.offset)) {
      this.#index.set(entry.cid, { ...entry, file })
    }
  }

  async #entriesOf (file: number): Promise<readonly Entry[]> {
    if (this.#partial.has(file)) return await this.#resume(file)
    const path = this.#pathOf(file)
    const { size = 0 } = await stat(path).catch(ifLost) ?? {}
    const stored = await bytesIfExists(this.#pathOf(file, 'index')).catch(ifLost)
    const entries = stored && decodeIndex(stored)
    if (entries !== undefined) {
      return entries.map((entry) => endOf(entry) > size ? { ...entry, isDamaged: true } : entry)
    }
    const scanned = await scanCar(path).catch(ifLost) ?? []
    if (endOf(scanned.at(-1)) === size) await this.#saveIndex(file, scanned)
    return scanned
  }

  /** Finishes the CAR file of an interrupted run, and discards any tail that did not reach the disk intact. */
  async #resume (file: number): Promise<readonly Entry[]> {
    const path = this.#pathOf(file)
    const scanned = await scanCar(path).catch(ifLost) ?? []
    const torn = scanned.findIndex(({ isDamaged }) => isDamaged)
    const entries = torn < 0 ? scanned : scanned.slice(0, torn)
    if (!this.#options.isWritable) return entries
    if (entries.length === 0) await rm(path, { force: true })
    else {
      await withHandle(open(path, 'r+'), async (handle) => {
        await handle.truncate(endOf(entries.at(-1)))
        await handle.sync()
      })
      await this.#finish(file, entries)
    }
    return entries
  }

  async #begin (): Promise<OpenFile & { readonly entries: Entry[] }> {
    const file = (this.#files.at(-1) ?? 0) + 1
    this.#files.push(file)
    this.#partial.add(file)
    this.#writing = { file, handle: await open(this.#pathOf(file), 'ax', 0o600), entries: [] }
    await this.#writing.handle.appendFile(header)
    return this.#writing
  }

  async #finishCurrent (): Promise<void> {
    if (this.#writing === undefined) return
    const { file, handle, entries } = this.#writing
    await handle.sync()
    await handle.close()
    this.#writing = undefined
    await this.#finish(file, entries)
  }

  async #finish (file: number, entries: readonly Entry[]): Promise<void> {
    await this.#saveIndex(file, entries)
    await rename(this.#pathOf(file), this.#pathOf(file, 'car'))
    this.#partial.delete(file)
    await syncFolder(this.#folder)
  }

  async #saveIndex (file: number, entries: readonly Entry[]): Promise<void> {
    if (this.#options.isWritable) await writeAtomic(this.#pathOf(file, 'index'), encodeIndex(entries), 0o600)
  }

  async #read (file: number, position: number, length: number): Promise<Buffer | undefined> {
    return await this.#mutex.run(async () => {
      if (this.#reading?.file !== file) {
        await this.#reading?.handle.close()
        this.#reading = undefined
        this.#reading = { file, handle: await open(this.#pathOf(file)) }
      }
      const { buffer, bytesRead } = await this.#reading.handle.read(Buffer.alloc(length), 0, length, position)
      this.bytes.read += bytesRead
      return bytesRead === length ? buffer : undefined
    }).catch(ifLost)
  }
}
