/**
 * Replaces a whole store atomically. The new store is built in a subfolder of the old one, which LevelDB ignores, and
 * moved up once complete. If the process is killed meanwhile, the next open finishes the replacement. The store's own
 * folder is never renamed, because it could be a symlink or a mount point.
 */
import { readdir, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFolder } from '../system/chown.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { rename } from '../system/rename.ts'
import { namesIn } from './level-folder.ts'

/** Name of the subfolder in which the new store is built. This subfolder is discarded after an interruption. */
const makingName = 'new'
/** Name that the subfolder gets once the new store is complete. After this rename, the old store is deleted. */
const completeName = 'complete'
/**
 * Name that the new store's subfolder gets after the old store is deleted. It keeps this name while the new files are
 * moved into the parent folder.
 */
const movingName = 'moving'

/** Returns true if the folder holds a store, including one whose replacement was interrupted. */
export const hasStore = async (folder: string): Promise<boolean> =>
  (await namesIn(folder)).some((name) => ['CURRENT', completeName, movingName].includes(name))

/** Returns true for file names created by LevelDB or by pinswarm's wrapper around it. */
export const isStoreFile = (name: string): boolean =>
  /^(CURRENT|LOCK|LOG(\.old)?|RUNNING|MANIFEST-\d+|\d+\.(ldb|sst|log|dbtmp))$/.test(name)

/**
 * Calls `make` to write and close a store at the given path, then replaces the store in `folder` with it. The old store
 * must be closed, and is kept if `make` fails.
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
 * Finishes an interrupted replacement if the new store is complete, and rolls it back otherwise. The store must not be
 * open.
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
