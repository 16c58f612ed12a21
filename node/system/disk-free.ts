/** Room on the disk of a folder. */
import { statfs } from 'node:fs/promises'
import { homedir } from 'node:os'

/**
 * Bytes that a user's programs can still write there. Undefined where there is no such folder, or the system does not
 * tell. `~` is the home of this user.
 */
export async function diskFree (folder: string): Promise<bigint | undefined> {
  try {
    const { bavail, bsize } = await statfs(folder.replace(/^~(?=$|[/\\])/, homedir()), { bigint: true })
    return bavail * bsize
  } catch {
    return undefined
  }
}
