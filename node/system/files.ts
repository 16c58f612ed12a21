/** Small file system helpers. */
import { randomBytes } from 'node:crypto'
import type { FileHandle } from 'node:fs/promises'
import { open, readFile, rm, stat } from 'node:fs/promises'
import { constants } from 'node:os'
import { dirname } from 'node:path'
import { ownerOf } from './chown.ts'
import { rename } from './rename.ts'

/** Returns the code of a failed system call, such as `ENOENT` or `EACCES`. */
export function codeOf (error: unknown): string | undefined {
  if (!(error instanceof Error && 'code' in error && typeof error.code === 'string')) return undefined
  // libuv has no name for an exceeded quota, so Node reports it as an unknown system error.
  return 'errno' in error && error.errno === -constants.errno.EDQUOT ? 'EDQUOT' : error.code
}

/**
 * Returns true if an error means that too many files are open. It does not indicate a fault of the file or its disk.
 */
export const lacksDescriptors = (error: unknown): boolean => ['EMFILE', 'ENFILE'].includes(codeOf(error) ?? '')

/** The remedy for a file or folder that cannot be written. */
export const writableAdvice = 'Make it writable, and check that its disk is not read-only'

export const isNotWritable = (error: unknown): boolean => ['EACCES', 'EPERM', 'EROFS'].includes(codeOf(error) ?? '')

/** Reads a file, or returns undefined if it does not exist. */
export async function bytesIfExists (path: string): Promise<Buffer | undefined> {
  try {
    return await readFile(path)
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

/** Reads a program-generated UTF-8 file, or returns undefined if it does not exist. */
export const readIfExists = async (path: string): Promise<string | undefined> => (await bytesIfExists(path))?.toString()

/**
 * Returns a version string that changes whenever the file or its permissions change. For a missing or inaccessible
 * file, returns the error code as the version.
 */
export async function fileVersion (path: string): Promise<string> {
  try {
    const { ino, mtimeNs, ctimeNs, size } = await stat(path, { bigint: true })
    return `${ino} ${mtimeNs} ${ctimeNs} ${size}`
  } catch (error) {
    return codeOf(error) ?? 'unreadable'
  }
}

/**
 * Replaces a file atomically: readers see either the old or the new text, even after a crash. When the process runs as
 * root, an existing file keeps its owner. A new file then gets the same owner as the path given in `like`, if that path
 * exists.
 */
export async function writeAtomic (
  path: string,
  text: string | Uint8Array,
  mode: number,
  like = dirname(path)
): Promise<void> {
  const owner = await ownerOf(path) ?? await ownerOf(like)
  const temporary = `${path}.${randomBytes(4).toString('hex')}.tmp`
  try {
    await withHandle(open(temporary, 'wx', mode), async (file) => {
      // Not every file system supports chown.
      if (owner !== undefined) await file.chown(owner.uid, owner.gid).catch(() => {})
      await file.writeFile(text)
      await file.sync()
    })
    await rename(temporary, path)
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => {})
    if (error instanceof Error && isNotWritable(error)) error.message += `. ${writableAdvice}`
    throw error
  }
}

/** Runs `use` on a file that is being opened, and closes the file afterwards. */
export async function withHandle<T> (opening: Promise<FileHandle>, use: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await opening
  try {
    return await use(file)
  } finally {
    await file.close()
  }
}
