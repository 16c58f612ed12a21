/** Saves a download under a new name, without replacing anything. */
import { lstatSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { printable } from '../../../src/base/encoding/printable.ts'
import { retryWhileInUse } from '../../system/rename.ts'
import { UsageError } from '../../system/usage-error.ts'
import { partialDownloadOf } from '../disk/partial.ts'
import { decryptionFailureOf } from './undecryptable.ts'

/** Returns true if `path` exists. Unlike `existsSync`, it also returns true for a dangling symlink. */
const isTaken = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false }) !== undefined

function hasOnlyFolders (path: string): boolean {
  try {
    return readdirSync(path, { recursive: true, withFileTypes: true }).every((entry) => entry.isDirectory())
  } catch {
    return false
  }
}

/**
 * Calls `write` to create a file or folder under a temporary name, and then moves it to `path`, which must not exist.
 * If the download of a folder fails, the partial folder is kept, because a retry may never get the missing content.
 * `get --update` finds it by `origin`, which identifies the content across its versions.
 */
export async function createNew<T> (
  path: string,
  write: (partial: string) => Promise<T>,
  err: (text: string) => void,
  origin = ''
): Promise<T> {
  const requireFree = (): void => {
    if (isTaken(path)) {
      throw new UsageError(
        `${path} already exists. Choose another path with -o${origin === '' ? '' : ', or add --update'}`
      )
    }
  }
  requireFree()
  if (!isTaken(dirname(path))) throw new UsageError(`the folder ${dirname(path)} does not exist. Create it first`)
  const partial = partialDownloadOf(path, origin)
  try {
    const result = await write(partial)
    await retryWhileInUse(() => {
      requireFree()
      renameSync(partial, path)
    })
    return result
  } catch (error) {
    // A wrong key leaves nothing to continue.
    if (decryptionFailureOf(error) !== undefined && hasOnlyFolders(partial)) rmSync(partial, { recursive: true })
    throw error
  } finally {
    if (isTaken(partial)) {
      err(`The content that was received is in ${printable(partial)}\n`)
      if (origin !== '' && !isTaken(path)) err('To continue, repeat the command with --update.\n')
    }
  }
}
