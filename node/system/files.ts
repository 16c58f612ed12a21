/** Small file helpers that several files of this room share. */
import { randomBytes } from 'node:crypto'
import { open, readFile, rename, rm, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { ownerOf } from './chown.ts'

/** `ENOENT`, `EACCES`… of a failed system call. */
export const codeOf = (error: unknown): string | undefined =>
  error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined

/** The bytes of a file; undefined when there is none. */
export async function bytesIfThere (path: string): Promise<Buffer | undefined> {
  try {
    return await readFile(path)
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

/** The text of a file that only programs write, which is UTF-8; undefined when there is none. */
export const readIfThere = async (path: string): Promise<string | undefined> => (await bytesIfThere(path))?.toString()

/**
 * Identifies a version of a file, including its permissions. A file that is missing or cannot be read has a version,
 * too.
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
 * Replaces a file as a whole. A reader, or a crash, sees either the old text or the new one. When root runs this, the
 * file keeps its owner, and a new file gets the owner of `like`, or root where there is none.
 */
export async function writeWhole (path: string, text: string, mode: number, like = dirname(path)): Promise<void> {
  const owner = await ownerOf(path) ?? await ownerOf(like)
  const temporary = `${path}.${randomBytes(4).toString('hex')}.tmp`
  try {
    const file = await open(temporary, 'wx', mode)
    try {
      // not every file system can
      if (owner !== undefined) await file.chown(owner.uid, owner.gid).catch(() => {})
      await file.writeFile(text)
      await file.sync()
    } finally {
      await file.close()
    }
    await rename(temporary, path)
  } catch (error) {
    await rm(temporary, { force: true })
    throw error
  }
}
