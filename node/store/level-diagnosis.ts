/**
 * Finds the cause of a LevelDB error on Windows. There, LevelDB gives no error number, only a message in the user's
 * language, and it reports every failure to open `LOCK` as a held lock. The file system is therefore asked again
 * through Node.js, whose errors have codes.
 */
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { StoreError } from '../../src/base/store/errors.ts'
import { codeOf, isNotWritable, withHandle } from '../system/files.ts'
import { codesOf } from './level-errors.ts'
import { checkFreeSpace } from './level-folder.ts'

/** Opens and closes a file. Returns the error if that fails. */
const openFailure = async (path: string, flags: string): Promise<unknown> =>
  await withHandle(open(path, flags), async () => {}).catch((error: unknown) => error)

/**
 * Returns an error that names the cause of a failed open or write in a form that `openError` and `useError` recognize.
 * Returns `error` itself on other systems, or if no cause is found.
 */
export async function diagnose (folder: string, error: unknown): Promise<unknown> {
  // On other systems, closing `LOCK` would also release a lock that this process holds.
  if (process.platform !== 'win32' || error instanceof StoreError) return error
  const codes = codesOf(error)
  if (codes.includes('LEVEL_LOCKED')) {
    const failure = await openFailure(join(folder, 'LOCK'), 'a')
    // If the file can be opened now, its holder has just closed it. `EBUSY` is a sharing violation.
    return failure === undefined || codeOf(failure) === 'EBUSY' ? error : failure
  }
  if (!codes.includes('LEVEL_IO_ERROR')) return error
  const failure = await openFailure(join(folder, 'CURRENT'), 'r+')
  if (isNotWritable(failure)) return failure
  return await checkFreeSpace(folder).then(() => error, (full: unknown) => full instanceof StoreError ? full : error)
}
