/**
 * When root runs a command on the folder of a service, the service must be able to use what that makes. So new files and
 * folders get the owner of the folder that they are in.
 */
import type { Stats } from 'node:fs'
import { lchown, lstat, mkdir, stat } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'

/** The owner of a file or folder. Undefined where it is missing, and unless this is root, who alone can give files away. */
export const ownerOf = async (path: string): Promise<Stats | undefined> =>
  process.getuid?.() === 0 ? await stat(path).catch(() => undefined) : undefined

/** Gives these files of a folder to its owner, as far as they are root's and the file system can do it. */
export async function handOver (folder: string, names: readonly string[]): Promise<void> {
  const owner = await ownerOf(folder)
  if (owner === undefined || owner.uid === 0) return
  for (const path of names.map((name) => join(folder, name))) {
    const file = await lstat(path).catch(() => undefined)
    // A file with several links may belong elsewhere.
    if (file?.uid === 0 && file.nlink === 1) await lchown(path, owner.uid, owner.gid).catch(() => {})
  }
}

/** Makes a folder, and those above it, where they are missing. */
export async function makeFolder (path: string, mode?: number): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode })
  if (first === undefined) return
  const top = dirname(resolve(first))
  const owner = await ownerOf(top)
  if (owner === undefined) return
  for (let made = resolve(path); made !== top; made = dirname(made)) {
    await lchown(made, owner.uid, owner.gid).catch(() => {})
  }
}
