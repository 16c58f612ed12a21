/**
 * Replaces a whole store, or nothing. The new one is made in a folder inside the old one's, which LevelDB ignores, and
 * takes its place once it is complete. If a kill cuts this off, the next open finishes it. No folder is renamed that
 * could be a link or a mount.
 */
import { readdir, rename, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFolder } from '../system/chown.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { namesIn } from './level-folder.ts'

/** Being made; thrown away when that is cut off. */
const makingName = 'new'
/** Complete: from now on the old store is to go. */
const completeName = 'complete'
/** The old store is gone, the files are on their way up. */
const movingName = 'moving'

/** Whether there is a store, also one whose way to its place was cut off. */
export const hasStore = async (folder: string): Promise<boolean> =>
  (await namesIn(folder)).some((name) => ['CURRENT', completeName, movingName].includes(name))

/** Whether LevelDB, or this program for it, makes files of this name. */
export const isStoreFile = (name: string): boolean =>
  /^(CURRENT|LOCK|LOG(\.old)?|RUNNING|MANIFEST-\d+|\d+\.(ldb|sst|log|dbtmp))$/.test(name)

/**
 * Lets `make` write a store at the path it is given and close it. That store then replaces the one in `folder`, which
 * must be closed. When `make` fails, the old one stays.
 */
export async function replaceStore<T> (folder: string, make: (path: string) => Promise<T>): Promise<T> {
  await finishReplacing(folder)
  const making = join(folder, makingName)
  await makeFolder(making, 0o700)
  try {
    const result = await make(making)
    await syncFolder(making)
    await rename(making, join(folder, completeName))
    await syncFolder(folder)
    await finishReplacing(folder)
    return result
  } finally {
    await rm(making, { recursive: true, force: true })
  }
}

/**
 * Ends a replacement that was cut off. Completes it where the new store is complete, else undoes it. Nobody may have
 * the store open.
 */
export async function finishReplacing (folder: string): Promise<void> {
  const names = await namesIn(folder)
  if (names.includes(makingName)) await rm(join(folder, makingName), { recursive: true, force: true })
  if (names.includes(completeName)) {
    for (const name of names.filter(isStoreFile)) await rm(join(folder, name))
    await syncFolder(folder)
    await rename(join(folder, completeName), join(folder, movingName))
    await syncFolder(folder)
  } else if (!names.includes(movingName)) return
  const moving = join(folder, movingName)
  for (const name of await readdir(moving)) await rename(join(moving, name), join(folder, name))
  await syncFolder(folder)
  await rmdir(moving)
}
