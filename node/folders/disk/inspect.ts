/** Asks the disk how it spells a path, and what identifies an entry. */
import { hash } from 'node:crypto'
import { type BigIntStats, lstatSync, readdirSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { nameOfBytes } from '../../../src/base/encoding/file-names.ts'
import { pathBelow, splitPath } from '../../../src/content/ipfs/dag/path-below.ts'
import { foldedName } from '../../../src/content/ipfs/dag/portable-names.ts'
import type { DiskState } from '../../../src/features/folders/local-tree.ts'
import { onDisk } from './files.ts'

/** Returns undefined if the entry does not exist, or cannot be reached. */
export function statsOf (path: string): BigIntStats | undefined {
  try {
    return lstatSync(onDisk(path), { bigint: true, throwIfNoEntry: false })
  } catch {
    return undefined
  }
}

/** Returns undefined if the folder cannot be read. */
export function listedNames (folder: string): readonly string[] | undefined {
  try {
    return readdirSync(onDisk(folder), 'buffer').map(nameOfBytes)
  } catch {
    return undefined
  }
}

/** Returns a function that finds the name among `names` that a disk has found under another case or Unicode form. */
export function spellerAmong (names: Iterable<string>): (name: string) => string | undefined {
  const similar = Map.groupBy(names, foldedName)
  return (name) => {
    const found = similar.get(foldedName(name))
    return found?.find((each) => each.toLowerCase() === name.toLowerCase()) ?? found?.[0]
  }
}

/** Returns the function `spellingOf` of a local tree. A folder that cannot be read may contain anything. */
export function spellingsBelow (root: string): (path: string) => string | undefined {
  const folders = new Map<string, (name: string) => string | undefined>()
  function open (folder: string): (name: string) => string | undefined {
    const stats = statsOf(folder)
    const listed = stats?.isDirectory() === false ? [] : listedNames(folder)
    if (listed === undefined) return (name) => name
    const [names, spell] = [new Set(listed), spellerAmong(listed)]
    return (name) => {
      const other = names.has(name) ? name : spell(name)
      return other === undefined || other === name || statsOf(join(folder, name)) !== undefined ? other : undefined
    }
  }
  return function spellingOf (path): string | undefined {
    if (path === '') return ''
    const [parent, name] = splitPath(path)
    const folder = spellingOf(parent)
    if (folder === undefined) return undefined
    const listed = folders.getOrInsertComputed(folder, () => open(join(root, folder)))(name)
    return listed && pathBelow(folder, listed)
  }
}

/** Returns the times of an entry, and whether it is a folder with another file system than its parent. */
export function diskStateOf (path: string): DiskState | undefined {
  const stats = statsOf(path)
  const isMount = stats?.isDirectory() === true && stats.dev !== (statsOf(dirname(path)) ?? stats).dev
  return stats && { mtime: Number(stats.mtimeMs), changedAt: Number(stats.ctimeMs), isMount: isMount || undefined }
}

/**
 * Returns values that stay the same if an entry is renamed. The inode survives changes of the content, and the other
 * value survives a move to another disk.
 */
export function fingerprintsOf (path: string): readonly string[] {
  const stats = statsOf(path)
  if (stats === undefined) return []
  const content = stats.isDirectory()
    ? listedNames(path)?.toSorted().join('/')
    : stats.size > 0n && `${stats.size} ${stats.mtimeNs} ${basename(path)}`
  // Without a time of birth, a new entry cannot be told from a deleted one whose inode it reuses.
  return [stats.birthtimeNs > 0n && `/${stats.ino} ${stats.birthtimeNs}`, content]
    .flatMap((value) => value ? hash('sha256', value, 'base64url').slice(0, 11) : [])
}
