/** Flushes LevelDB's writes to permanent storage on macOS, where fsync may leave the data in the drive's cache. */
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { withHandle } from '../system/files.ts'

/**
 * Flushes the drive's write cache on macOS (F_FULLFSYNC), as fsync does in Go and Node.js. No-op on other platforms,
 * where LevelDB has already flushed it.
 */
export async function flushDrive (folder: string): Promise<void> {
  if (process.platform !== 'darwin') return
  // Flushing any file of the store flushes the drive. Do not use the LOCK file, because closing it would release
  // LevelDB's lock.
  await withHandle(open(join(folder, 'CURRENT')), async (file) => await file.sync())
}
