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
    const stats = await statfs(folder.replace(/^~(?=$|[/\\])/, homedir()), { bigint: true })
    const { bavail, blocks, files, ffree } = stats
    // Blocks are counted in `frsize`, which Node.js 22 does not report. `bsize` is 256 times as large on virtiofs.
    const blockSize = stats.frsize || stats.bsize
    // File systems without a fixed number of inodes, such as btrfs, report a total of 0.
    return { free: files > 0n && ffree === 0n ? 0n : bavail * blockSize, total: blocks * blockSize }
  } catch {
    return undefined
  }
}
