/** Measures free disk space. */
import { statfs } from 'node:fs/promises'
import { homedir } from 'node:os'

/**
 * Returns the bytes available to unprivileged users on a folder's disk, or undefined if the folder is missing or the
 * size is unknown. Returns 0 if no inode is free. `~` expands to the user's home folder.
 */
export const diskFree = async (folder: string): Promise<bigint | undefined> => (await diskSpace(folder))?.free

/** Like `diskFree`, but also returns the size of the disk. */
export async function diskSpace (folder: string): Promise<{ free: bigint, total: bigint } | undefined> {
  try {
    // Blocks are counted in `frsize`. `bsize` is 256 times as large on virtiofs.
    const { bavail, blocks, files, ffree, frsize } = await statfs(folder.replace(/^~(?=$|[/\\])/, homedir()), {
      bigint: true
    })
    // File systems without a fixed number of inodes, such as btrfs, report a total of 0.
    return { free: files > 0n && ffree === 0n ? 0n : bavail * frsize, total: blocks * frsize }
  } catch {
    return undefined
  }
}
