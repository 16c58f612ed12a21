/**
 * Keeps the files that an update has replaced in a folder that merges. Each command has a batch in `.pinswarm/trash`.
 *
 * The age of a batch is not read from the clock, which can jump. Each command adds the time since the previous one to
 * it, but at most a day.
 */
import { constants } from 'node:fs'
import { copyFile, link, lutimes, rm, symlink } from 'node:fs/promises'
import { basename, dirname, join, relative } from 'node:path'
import { recordFolder } from '../../../src/features/folders/record-folder.ts'
import { makeFolder } from '../../system/chown.ts'
import { writeAtomic } from '../../system/files.ts'
import { UsageError } from '../../system/usage-error.ts'
import { fileError, linkTargetOf, onDisk, realPathOf } from '../disk/files.ts'
import { flushEntries } from '../disk/flush.ts'
import { listedNames, statsOf } from '../disk/inspect.ts'
import { makeRecordFolder, readOwnFile } from './places.ts'

const day = 86_400_000
/** One day more than is promised, so that a batch also stays for 30 days if the clock jumps once. */
const keptFor = 31 * day

/** Reads the lines `TIME` and `AGE BATCH`, in ms. Whatever is missing or damaged counts as new. */
export function decodeAges (text: string): { readonly countedAt: number, readonly ages: ReadonlyMap<string, number> } {
  const lines = Array.from(text.matchAll(/^(\d{1,10}) (.+)$/gm), ([, age, batch = '']) => [batch, Number(age)] as const)
  return { countedAt: Number(/^\d{1,16}\n/.exec(text)?.[0] ?? Infinity), ages: new Map(lines) }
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

  /** Puts a copy of a file or link into the trash, as a hard link if possible. The caller then replaces the original. */
  async keep (path: string): Promise<void> {
    const [kept, stats] = [
      join(
        await (this.#batch ??= this.#createBatch()),
        relative(this.#folder, join(realPathOf(dirname(path)), basename(path)))
      ),
      statsOf(path)
    ]
    try {
      await makeFolder(dirname(kept), 0o700)
      if (stats?.isSymbolicLink() === true) await symlink(onDisk(linkTargetOf(path)), onDisk(kept))
      else {
        await link(onDisk(path), onDisk(kept)).catch(async () => {
          await copyFile(onDisk(path), onDisk(kept), constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE)
          if (stats !== undefined) await lutimes(onDisk(kept), stats.atime, stats.mtime)
        })
      }
    } catch (cause) {
      throw fileError('write', kept, cause)
    }
    await flushEntries([kept])
    this.count++
  }

  /** Deletes the batches that have expired, or with `isEmptying` all of them.  */
  async purge (isEmptying = false): Promise<void> {
    const isReal = [dirname(this.path), this.path].every((path) => statsOf(path)?.isDirectory() === true)
    const batches = (isReal ? listedNames(this.path) : undefined) ?? []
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
      throw new UsageError(`no file can be replaced, because ${this.path} is not a writable folder. Move it away`)
    }
    const time = new Date().toISOString().replace(/\..*/, '').replaceAll(':', '.').replace('T', ' ')
    const batch = join(this.path, `${time} ${crypto.randomUUID().slice(0, 8)}`)
    await makeFolder(batch, 0o700)
    return batch
  }
}
