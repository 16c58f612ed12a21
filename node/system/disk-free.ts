/** Measures free disk space. */
import { statfs } from 'node:fs/promises'
import { homedir } from 'node:os'

/**
 * Returns the bytes available to unprivileged users on a folder's disk, or undefined if the folder is missing or the
 * size is unknown. `~` expands to the user's home folder.
 */
export async function diskFree (folder: string): Promise<bigint | undefined> {
  try {
    const { bavail, bsize } = await statfs(folder.replace(/^~(?=$|[/\\])/, homedir()), { bigint: true })
    return bavail * bsize
  } catch {
    return undefined
  }
}
