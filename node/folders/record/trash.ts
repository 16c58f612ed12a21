/**
 * Keeps the files that an update or a sync has replaced or removed in a folder that merges. Each command has a batch in `.pinswarm/trash`.
 *
 * The age of a batch is not read from the clock, which can jump. Each command adds the time since the previous one to
 * it, but at most a day.
 */
import { constants, renameSync, rmdirSync, rmSync, unlinkSync } from 'node:fs'
import { copyFile, link, lutimes, rm, symlink } from 'node:fs/promises'
import { basename, dirname, join, relative } from 'node:path'
import { recordFolder } from '../../../src/features/folders/record-folder.ts'
import { makeFolder } from '../../system/chown.ts'
import { codeOf, writeAtomic } from '../../system/files.ts'
import { retryWhileInUse } from '../../system/rename.ts'
import { UsageError } from '../../system/usage-error.ts'
import { fileError, linkTargetOf, onDisk, realPathOf, type Totals, totalsAt } from '../disk/files.ts'
import { flushEntries } from '../disk/flush.ts'
import { listedNames, statsOf } from '../disk/inspect.ts'
import { partialPathIn } from '../disk/partial.ts'
import { makeRecordFolder, readOwnFile } from './places.ts'

const day = 86_400_000
/** One day more than is promised, so that a batch also stays for 30 days if the clock jumps once. */
const keptFor = 31 * day

/** Reads the lines `TIME` and `AGE BATCH`, in ms. Whatever is missing or damaged counts as new. */
export function decodeAges (text: string): { readonly countedAt: number, readonly ages: ReadonlyMap<string, number> } {
  const lines = Array.from(text.matchAll(/^(\d{1,10}) (.+)$/gm), ([, age, batch = '']) => [batch, Number(age)] as const)
  return { countedAt: Number(/^\d{1,16}\n/.exec(text)?.[0] ?? Infinity), ages: new Map(lines) }
}

/** Copies a file or link, as a hard link if possible, and flushes the copy. */
async function duplicate (path: string, copy: string): Promise<void> {
  const stats = statsOf(path)
  try {
    if (stats?.isSymbolicLink() === true) await symlink(onDisk(linkTargetOf(path)), onDisk(copy))
    else {
      await link(onDisk(path), onDisk(copy)).catch(async () => {
        await copyFile(onDisk(path), onDisk(copy), constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE)
        if (stats !== undefined) await lutimes(onDisk(copy), stats.atime, stats.mtime)
      })
    }
  } catch (cause) {
    throw fileError('write', copy, cause)
  }
  await flushEntries([copy])
}

export class Trash {
  readonly path: string
  readonly #folder: string
  /** The number of files that this command has put into the trash. */
  count = 0
  #batch: Promise<string> | undefined

  constructor (folder: string) {
    this.#folder = folder
    this.path = join(folder, recordFolder, 'trash')
  }

  /** Puts a copy of a file or link into the trash, and then calls `replace`, which replaces or deletes the original. */
  async keep (path: string, replace: () => Promise<void>): Promise<string> {
    const kept = await this.#placeFor(path)
    await duplicate(path, kept)
    try {
      await replace()
    } catch (error) {
      // A file that stays in use would otherwise get another copy in each run.
      this.#remove(kept)
      throw error
    }
    this.count++
    return kept
  }

  /** Moves a file or link into the trash, and returns its path there. `check` is called last before that, and can throw. */
  async take (path: string, check?: () => void): Promise<string> {
    const kept = await this.#placeFor(path)
    try {
      await retryWhileInUse(() => {
        check?.()
        renameSync(onDisk(path), onDisk(kept))
      })
      this.count++
      return kept
    } catch (error) {
      this.#remove(kept)
      if (codeOf(error) !== 'EXDEV') throw error
      return await this.keep(path, async () => {
        check?.()
        unlinkSync(onDisk(path))
      })
    }
  }

  /** Lets `place` rename a file of the trash, or a copy if `to` is on another disk. Returns the result of `place`. */
  async takeBack (kept: string, to: string, place: (path: string) => Promise<boolean>): Promise<boolean> {
    const disk = statsOf(dirname(to))?.dev
    const source = (disk ?? statsOf(dirname(kept))?.dev) === statsOf(dirname(kept))?.dev
      ? kept
      : partialPathIn(dirname(to))
    if (source !== kept) await duplicate(kept, source)
    if (!await place(source)) return false
    this.#remove(kept)
    this.count--
    return true
  }

  /** Counts the files of all batches. */
  async totals (): Promise<Totals> {
    if (!this.#exists()) return { files: 0, bytes: 0 }
    return await totalsAt(this.path, { includes: () => true, skipUnreadable: true })
  }

  #exists (): boolean {
    return [dirname(this.path), this.path].every((path) => statsOf(path)?.isDirectory() === true)
  }

  /** Returns the path that a file gets in the trash, after creating its folder. */
  async #placeFor (path: string): Promise<string> {
    const real = join(realPathOf(dirname(path)), basename(path))
    const kept = join(await (this.#batch ??= this.#createBatch()), relative(this.#folder, real))
    await makeFolder(dirname(kept), 0o700).catch((cause: unknown) => {
      throw fileError('write', kept, cause)
    })
    return kept
  }

  /** Deletes a file of this command's batch, and the folders that this leaves empty. */
  #remove (kept: string): void {
    try {
      rmSync(onDisk(kept), { force: true })
      for (let folder = dirname(kept); folder !== this.path; folder = dirname(folder)) rmdirSync(onDisk(folder))
    } catch { /* The folder has other files. */ }
  }

  /** Deletes the batches that have expired, or with `isEmptying` all of them. */
  async purge (isEmptying = false): Promise<void> {
    const batches = (this.#exists() ? listedNames(this.path) : undefined) ?? []
    if (batches.length === 0) return
    const [file, now] = [`${this.path}-ages`, Date.now()]
    const { countedAt, ages } = decodeAges(await readOwnFile(file).catch(() => ''))
    const passed = Math.min(Math.max(now - countedAt, 0), day)
    const expired = batches.filter((batch) => isEmptying || (ages.get(batch) ?? 0) + passed >= keptFor)
    for (const batch of expired) await rm(onDisk(join(this.path, batch)), { recursive: true, force: true })
    const lines = batches.filter((batch) => !expired.includes(batch))
      .map((batch) => `${ages.has(batch) ? (ages.get(batch) ?? 0) + passed : 0} ${batch}\n`)
    await writeAtomic(file, `${now}\n${lines.join('')}`, 0o600)
  }

  async #createBatch (): Promise<string> {
    if (await makeRecordFolder(this.#folder) === undefined || statsOf(this.path)?.isDirectory() === false) {
      throw new UsageError(
        `no file can be replaced or removed, because ${this.path} is not a writable folder. Move it away`
      )
    }
    const time = new Date().toISOString().replace(/\..*/, '').replaceAll(':', '.').replace('T', ' ')
    const batch = join(this.path, `${time} ${crypto.randomUUID().slice(0, 8)}`)
    await makeFolder(batch, 0o700)
    return batch
  }
}
