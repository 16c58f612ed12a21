/** Determines the type of a directory entry. */
import { type Dirent, lstatSync, type PathLike } from 'node:fs'

export type EntryKind = 'file' | 'directory' | 'symlink' | 'other'
type Typed = Pick<Dirent, 'isFile' | 'isDirectory' | 'isSymbolicLink'>

export const kindOf = (stats: Typed): EntryKind =>
  stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : stats.isSymbolicLink() ? 'symlink' : 'other'

/**
 * Returns the type of an entry that `readdir` has listed. On Windows, `readdir` reports every reparse point as a link,
 * including the files and folders of OneDrive and deduplicated files. Only `lstat` tells them from links and junctions.
 * If `lstat` fails, the listed type is returned, and the caller gets the error when it reads the entry.
 */
export function listedKind (entry: Typed, path: PathLike): EntryKind {
  try {
    return kindOf(entry.isSymbolicLink() ? lstatSync(path) : entry)
  } catch {
    return kindOf(entry)
  }
}
