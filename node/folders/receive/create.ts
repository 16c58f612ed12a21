/** Creates one file, symlink or folder of a download at a given path. */
import { chmodSync, lstatSync, lutimesSync, renameSync } from 'node:fs'
import { chmod, lstat, mkdir, readdir, rm } from 'node:fs/promises'
import { basename, dirname, resolve, sep } from 'node:path'
import { nameOfBytes } from '../../../src/base/encoding/file-names.ts'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { isRecordFolder } from '../../../src/features/folders/record-folder.ts'
import { codeOf } from '../../system/files.ts'
import { retryWhileInUse } from '../../system/rename.ts'
import { UsageError } from '../../system/usage-error.ts'
import { onDisk } from '../disk/files.ts'
import { lacksModes } from '../disk/modes.ts'
import { partialPathIn } from '../disk/partial.ts'
import { locationsOf } from '../disk/patterns.ts'
import { isSameFile } from '../disk/same-file.ts'

/** A path at which an entry may be created. */
export interface Slot {
  readonly path: string
  /**
   * How to treat something that already exists at the path:
   * - `replace`: Replace a file, and write into a folder.
   * - `reuse`: Accept a file only if it is identical, and write into a folder.
   * - `conflict`: Fail. It has another name that the file system treats as equal, or this download has created it.
   */
  readonly existing: 'replace' | 'reuse' | 'conflict'
}

/** Returns true for an error that ends a download, because the remaining entries would fail too. */
export const isDiskFailure = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT', 'EROFS', 'EIO'].includes(codeOf(error) ?? '')

const nameTaken = (): Error => Object.assign(new Error('the name is taken'), { code: 'EEXIST' })

/**
 * Returns true if the file system silently removes a final dot from names, as FAT and exFAT do on Linux. An error
 * returns false, so that the creation of the entry itself reports it.
 */
export async function dropsFinalDot (folder: string): Promise<boolean> {
  const probe = partialPathIn(folder)
  try {
    await mkdir(onDisk(`${probe}.`))
    const isDropped = lstatSync(onDisk(probe), { throwIfNoEntry: false }) !== undefined
    await rm(onDisk(`${probe}.`), { recursive: true })
    return isDropped
  } catch {
    return false
  }
}

/**
 * Applies the stored mode and mtime. The mode ignores the umask. Unlike kubo, this drops the setuid and setgid bits,
 * which would let a downloaded program run with the rights of the user who downloaded it.
 */
export function restoreMetadata (path: string, { mode, mtime }: FileMetadata): void {
  try {
    // Pass the time as a string, because Node.js replaces a negative number (before 1970) with the current time.
    if (mtime !== undefined) lutimesSync(onDisk(path), String(mtime), String(mtime))
  } finally {
    if (mode !== undefined) changeMode(path, mode & 0o1777)
  }
}

/** A folder keeps its setgid bit, which decides the group of new entries. On Windows, this sets the read-only flag. */
function changeMode (path: string, mode: number): void {
  const stats = lstatSync(onDisk(path), { bigint: true })
  if (stats.isSymbolicLink() || (process.platform !== 'win32' && lacksModes(path, stats))) return
  const wanted = mode | (stats.isDirectory() ? Number(stats.mode) & 0o2000 : 0)
  if ((Number(stats.mode) & 0o7777) !== wanted) chmodSync(onDisk(path), wanted)
}

/** Gives a complete file or symlink its final name. Throws EEXIST if that name is taken. */
export async function moveTo (partial: string, { path, existing }: Slot, platform: NodeJS.Platform): Promise<void> {
  const find = () => lstatSync(onDisk(path), { throwIfNoEntry: false })
  const found = existing === 'conflict' ? undefined : find()
  if (found?.isDirectory() === true) throw nameTaken()
  if (found !== undefined && existing === 'reuse' && await isSameFile(partial, path)) return
  if (found !== undefined && existing === 'replace' && platform === 'win32') {
    // On Windows, a rename replaces neither a link to a folder nor a read-only file.
    if (found.isSymbolicLink()) await rm(onDisk(path))
    else if ((found.mode & 0o200) === 0) await chmod(onDisk(path), 0o666)
  }
  await retryWhileInUse(() => {
    // Check and rename synchronously, so that no other downloaded file can take the name in between.
    if (existing !== 'replace' && find() !== undefined) throw nameTaken()
    renameSync(onDisk(partial), onDisk(path))
  })
}

export const namesIn = async (folder: string): Promise<readonly string[]> =>
  (await readdir(onDisk(folder), 'buffer')).map(nameOfBytes)

/** Creates or reuses a folder, and returns the names of its existing entries. Throws EEXIST if its name is taken. */
export async function makeFolder ({ path, existing }: Slot, { mode }: FileMetadata): Promise<readonly string[]> {
  // Give the owner full access to the folder until its entries are written.
  const writable = (mode ?? 0o777) & 0o777 | 0o700
  try {
    await mkdir(onDisk(path), writable)
    return []
  } catch (error) {
    if (codeOf(error) !== 'EEXIST' || existing === 'conflict') throw error
    // Reject a symlink, which would redirect the files to another folder.
    if (!(await lstat(onDisk(path))).isDirectory()) throw error
    // If the mode cannot be changed, `restoreMetadata` reports that later.
    if (mode !== undefined) await Promise.try(changeMode, path, writable | mode & 0o1000).catch(() => {})
    return await namesIn(path)
  }
}

/** Throws if a download would write the records of a folder, which would then be trusted. */
export function requireOutsideRecords (path: string): void {
  if (
    ![basename(resolve(path)), ...locationsOf(dirname(path)).flatMap((each) => each.split(sep))].some(isRecordFolder)
  ) return
  throw new UsageError(
    `nothing is saved as ${path}, because a folder keeps its own records there. Choose another path with -o`
  )
}
