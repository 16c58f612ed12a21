/**
 * Gives new files and folders the owner of their parent folder. If root runs a command on a service's folder, the
 * service can then still access the files that the command creates.
 */
import type { Stats } from 'node:fs'
import { lchown, lstat, mkdir, stat } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'

/**
 * Returns the stats of a path, which include its owner. Returns undefined if the path is missing, or if the process is
 * not root and therefore cannot change ownership.
 */
export const ownerOf = async (path: string): Promise<Stats | undefined> =>
  process.getuid?.() === 0 ? await stat(path).catch(() => undefined) : undefined

/** Transfers the named root-owned files to the owner of their folder, if the file system supports it. */
export async function chownToFolder (folder: string, names: readonly string[]): Promise<void> {
  const owner = await ownerOf(folder)
  if (owner === undefined || owner.uid === 0) return
  for (const path of names.map((name) => join(folder, name))) {
    const file = await lstat(path).catch(() => undefined)
    // Skip files with several hard links, because changing their owner would also affect a file elsewhere.
    if (file?.uid === 0 && file.nlink === 1) await lchown(path, owner.uid, owner.gid).catch(() => {})
  }
}

/**
 * Creates a folder and its missing parents. If run as root, gives them the owner of the path `ownedLike`, or else of the
 * nearest existing parent.
 */
export async function makeFolder (path: string, mode?: number, ownedLike?: string): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode })
  if (first === undefined) return
  const top = dirname(resolve(first))
  const owner = await ownerOf(ownedLike ?? top)
  if (owner === undefined) return
  for (let made = resolve(path); made !== top; made = dirname(made)) {
    await lchown(made, owner.uid, owner.gid).catch(() => {})
  }
}
