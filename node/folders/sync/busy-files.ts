/** Finds the files that a sync cannot read now, so that the others can go ahead. */
import { closeSync, constants, openSync, readSync } from 'node:fs'
import { sep } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isRecordFolder } from '../../../src/features/folders/record-folder.ts'
import { codeOf } from '../../system/files.ts'
import { FileError, obstacleOf, onDisk } from '../disk/files.ts'
import { relativeInside } from '../disk/patterns.ts'
import type { OpenFolder } from '../send/open-folder.ts'
import { beingWritten, type Scan } from '../send/scan.ts'

/** A file counts as being written until it has not changed for this long, in ms. */
const quietTime = 2000

/** Returns the reason why a file cannot be read, if there is one. */
function probe (path: string): string | undefined {
  try {
    const file = openSync(onDisk(path), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    try {
      readSync(file, Buffer.alloc(1))
    } finally {
      closeSync(file)
    }
    return undefined
  } catch (error) {
    // The error for a symbolic link is ELOOP.
    return codeOf(error) === 'ELOOP' || codeOf(error) === 'ENOENT' ? undefined : obstacleOf(error)
  }
}

/** Throws if Windows would refuse to replace a file, because another program has it open. */
export function requireNotInUse (path: string): void {
  try {
    if (process.platform === 'win32') closeSync(openSync(path, 'r+'))
  } catch (error) {
    if (codeOf(error) === 'EBUSY') throw error
  }
}

/** Lets the files wait that are being written, are locked, or cannot be read. It opens only those that will be read. */
export async function holdBusyFiles (
  { content, cache, record, stamps, listing }: OpenFolder,
  scan: Scan,
  signal: AbortSignal
): Promise<void> {
  const now = Date.now()
  // The last sync may have written the file itself.
  const young = [...scan.recent].filter(([path, { mtime, ctime }]) =>
    Math.abs(now - mtime) < quietTime && record.base.get(path)?.changedAt !== ctime
  )
  const youngest = young.reduce((most, [, { mtime }]) => Math.max(most, Math.min(mtime, now)), 0)
  if (young.length > 0) await sleep(youngest + quietTime - now, undefined, { signal })
  for (const [path] of young) if (!scan.isUnchanged(path)) scan.waiting.set(path, beingWritten)
  for (const [path, isFolder] of listing) {
    const reason = isFolder || cache.has(path, stamps.get(path)) ? undefined : probe(content.pathOf(path))
    if (reason !== undefined) scan.waiting.set(path, reason)
  }
}

/** Returns the path and the reason if an entry below `root` has caused an error while it was read. */
export function busyEntryOf (error: unknown, root: string): readonly [string, string] | undefined {
  if (!(error instanceof FileError)) return error instanceof Error ? busyEntryOf(error.cause, root) : undefined
  const path = relativeInside(root, error.path)?.replaceAll(sep, '/')
  return path && !path.split('/').some(isRecordFolder) ? [path, obstacleOf(error.cause)] : undefined
}
