/**
 * Detects conditions that LevelDB does not report: a machine crash while the store was open, and records dropped during
 * recovery.
 *
 * Not all batches are synced. After a power loss, the end of one log file may be missing although a later one exists.
 * LevelDB also skips unreadable records in a damaged log. Both can lose batches in the middle of the sequence, so the
 * data must be checked.
 */
import { readdir, rm, stat } from 'node:fs/promises'
import { uptime } from 'node:os'
import { join } from 'node:path'
import { bootId } from '../system/boot-id.ts'
import { diskFree } from '../system/disk-free.ts'
import { bytesIfExists, codeOf, lacksDescriptors, readIfExists, writeAtomic } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { damagedError, fullError } from './level-errors.ts'
import { isLogDamaged } from './level-log.ts'
import { currentManifest, manifestDamage } from './level-manifest.ts'

/** Marker file that exists while the store is open. LevelDB ignores it. */
const markName = 'RUNNING'
/**
 * The content of the marker file if write batches may have been lost (`gaps`), or if the last recovery is known to have
 * dropped some (`dropped`). Normally, the file contains the boot ID.
 */
export type Loss = 'gaps' | 'dropped'
/**
 * Free disk space required in addition to the data to be written, in bytes. It leaves room for LevelDB's table indexes
 * and manifest.
 */
const spareBytes = 1 << 20

/** Returns the boot ID, or the boot time in minutes on systems without one. */
const thisBoot = async (): Promise<string> =>
  await bootId().catch(() => String(Math.round((Date.now() / 1000 - uptime()) / 60)))

/** Lists the entries of a folder. Returns an empty array if the folder is missing. */
export async function namesIn (folder: string): Promise<readonly string[]> {
  try {
    return await readdir(folder)
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return []
    throw error
  }
}

/** Throws StoreError if LevelDB would create a new store on top of a damaged one, or discard part of it. */
export async function checkFolder (folder: string): Promise<void> {
  const names = await namesIn(folder)
  if (!names.includes('CURRENT') && names.some((name) => /^MANIFEST-|\.(ldb|sst|log)$/.test(name))) {
    throw damagedError(folder, 'the file CURRENT is missing')
  }
  const cut = await manifestDamage(folder, names)
  if (cut !== undefined) throw damagedError(folder, cut)
}

/**
 * Returns true if the store's data must be checked for lost writes. That is the case if the machine (not just the
 * process) crashed while the store was open, or if an earlier loss has not been checked yet.
 */
export async function needsCheck (folder: string): Promise<boolean> {
  const text = await readIfExists(join(folder, markName))
  return text !== undefined && text !== await thisBoot()
}

/**
 * Returns true if a write-ahead log is damaged or unreadable. Call it before opening the store, which deletes these
 * logs. LevelDB reports dropped records only in its `LOG` file, which it cannot write on a full disk, or below a
 * non-ASCII path on Windows.
 */
export async function hasDamagedLog (folder: string): Promise<boolean> {
  const names = await namesIn(folder)
  const oldest = (await currentManifest(folder, names))?.log ?? 0
  for (const name of names.filter((each) => /^\d+\.log$/.test(each) && Number.parseInt(each, 10) >= oldest)) {
    try {
      const bytes = await bytesIfExists(join(folder, name))
      if (bytes !== undefined && isLogDamaged(bytes)) return true
    } catch (error) {
      if (lacksDescriptors(error)) throw error
      return true
    }
  }
  return false
}

/** Returns true if LevelDB's `LOG` file reports dropped records. That also covers a read that failed only once. */
export async function reportsDrops (folder: string): Promise<boolean> {
  return / dropping \d+ bytes/.test(await readIfExists(join(folder, 'LOG')) ?? '')
}

/** Returns true if LevelDB dropped records when the store was opened. The store must still be open. */
export async function hasDropped (folder: string): Promise<boolean> {
  return await readIfExists(join(folder, markName)) === 'dropped' satisfies Loss
}

export async function markOpen (folder: string, loss: Loss | undefined): Promise<void> {
  await writeAtomic(join(folder, markName), loss ?? await thisBoot(), 0o600)
  await syncFolder(folder)
}

export async function markClosed (folder: string): Promise<void> {
  await rm(join(folder, markName), { force: true })
}

/** Throws StoreError if there is not enough free space to reopen the store, which rewrites the contents of its logs. */
export async function checkFreeSpace (folder: string): Promise<void> {
  const free = await diskFree(folder) ?? Infinity
  let needed = spareBytes
  for (const name of await namesIn(folder)) if (name.endsWith('.log')) needed += (await stat(join(folder, name))).size
  if (free < needed) throw fullError(folder, `${free} bytes are free, ${needed} are needed`)
}
