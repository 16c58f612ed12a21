/** An entry that exists before an update, and the checks that it is still the same when it is changed. */
import { type BigIntStats, lstatSync, renameSync } from 'node:fs'
import { chmod, lchown } from 'node:fs/promises'
import { join, relative, sep } from 'node:path'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { codeOf } from '../../system/files.ts'
import { retryWhileInUse } from '../../system/rename.ts'
import { onDisk } from '../disk/files.ts'
import { lacksModes } from '../disk/modes.ts'
import type { Trash } from '../record/trash.ts'

export interface LocalEntry {
  readonly path: string
  /** The state of the entry before its content was read. */
  readonly stats: BigIntStats
  /** The reason why the entry has another name than the stored one, if it has. */
  readonly renamedBecause?: string | undefined
  /** The path that the disk lists, if it differs from `path` in case or Unicode form. */
  readonly listed?: string | undefined
}

/** Another program has changed a local entry during the update. */
export class LocalChangeError extends Error {
  override name = 'LocalChangeError'
}

/** Returns the entry at a path without following a link, or undefined if there is none or the name is invalid. */
export function localEntryAt (path: string): LocalEntry | undefined {
  try {
    return { path, stats: lstatSync(onDisk(path), { bigint: true }) }
  } catch (error) {
    if (['ENOENT', 'ENAMETOOLONG', 'EINVAL', 'EILSEQ'].includes(codeOf(error) ?? '')) return undefined
    throw error
  }
}

/** Throws LocalChangeError if a file or link has been changed, replaced or removed. */
export function requireUnchanged ({ path, stats: before }: LocalEntry): void {
  const now = localEntryAt(path)?.stats
  // Replacing one of several hard links changes the ctime of the others.
  const isSame = now?.ino === before.ino && now.size === before.size && now.mtimeNs === before.mtimeNs
    && (now.ctimeNs === before.ctimeNs || before.nlink > 1n)
  if (!isSame) throw new LocalChangeError('it changed during the update')
}

/** Like `relative` from `node:path`, but fast for a path that was joined to `root`. */
export const pathInside = (root: string, path: string): string =>
  path.startsWith(root + sep) && !path.includes(`${sep}.`, root.length)
    ? path.slice(root.length + 1)
    : relative(root, path)

/** Throws LocalChangeError if `folder`, or one of its parents below `root`, is no longer a real folder. */
export function requireRealFolders (root: string, folder: string): void {
  let path = root
  for (const name of pathInside(root, folder).split(sep)) {
    if (name === '' || name === '..') return
    path = join(path, name)
    if (localEntryAt(path)?.stats.isDirectory() !== true) {
      throw new LocalChangeError('its folder was moved or replaced during the update')
    }
  }
}

/** Returns true if an entry has the stored mode and mtime, as far as its system can represent them. */
export function hasMetadata ({ path, stats }: LocalEntry, { mode, mtime }: FileMetadata): boolean {
  const bits = process.platform === 'win32' ? 0o200 : mode !== undefined && lacksModes(path, stats) ? 0 : 0o1777
  // Some file systems round a time to 10 ms, and FAT to 2 s.
  const tolerance = stats.mtimeNs % 1_000_000_000n === 0n ? 2000 : 10
  return (mode === undefined || (Number(stats.mode) & bits) === (mode & bits))
    && (mtime === undefined || Math.abs(Number(stats.mtimeMs) - mtime * 1000) <= tolerance)
}

/** Renames a complete file or symlink over a local one, which goes to `trash`. Throws LocalChangeError if that has changed. */
export async function replace (local: LocalEntry, partial: string, trash: Trash | undefined): Promise<void> {
  const { path, stats } = local
  // Keep the owner. Only root may give a file away, and not every file system has owners.
  await lchown(onDisk(partial), Number(stats.uid), Number(stats.gid)).catch(() => {})
  let expected = local
  if (process.platform === 'win32' && stats.isFile() && (stats.mode & 0o200n) === 0n) {
    // On Windows, a rename does not replace a read-only file.
    requireUnchanged(local)
    await chmod(onDisk(path), 0o666)
    expected = { path, stats: { ...stats, ctimeNs: localEntryAt(path)?.stats.ctimeNs ?? 0n } }
  }
  requireUnchanged(expected)
  if (trash !== undefined) expected = { path, stats: { ...expected.stats, nlink: stats.nlink + 1n } }
  const rename = async (): Promise<void> =>
    await retryWhileInUse(() => {
      // Check and rename synchronously, to leave as little time as possible for another change.
      requireUnchanged(expected)
      renameSync(onDisk(partial), onDisk(path))
    })
  await (trash?.keep(path, rename) ?? rename())
}
