/** Measures free disk space. */
import { statfs } from 'node:fs/promises'
import { homedir } from 'node:os'

/**
 * Returns the bytes available to unprivileged users on a folder's disk, or undefined if the folder is missing or the
 * size is unknown. Returns 0 if no inode is free. `~` expands to the user's home folder.
 */
export async function diskFree (folder: string): Promise<bigint | undefined> {
  try {
    const { bavail, bsize, files, ffree } = await statfs(folder.replace(/^~(?=$|[/\\])/, homedir()), { bigint: true })
    // File systems without a fixed number of inodes, such as btrfs, report a total of 0.
    return files > 0n && ffree === 0n ? 0n : bavail * bsize
  } catch {
    return undefined
  }
}
