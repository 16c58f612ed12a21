/** Loads and locks the configuration folder for a command, and reports each failure as a CommandError. */
import type { JsonObject } from '../../../src/config/json.ts'
import { sourceOf } from '../../../src/config/source.ts'
import type { Folder, Loaded } from '../../folder/folder.ts'
import { loadFolder, readDocument } from '../../folder/folder.ts'
import { lockFolder, whileHolding } from '../../folder/lock.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'

/** Loads the configuration and the identity, with the environment applied. */
export const loadConfig = async ({ folder, environment, logger }: ServiceContext): Promise<Loaded> =>
  await doing(
    'loading configurations',
    async () => await loadFolder(folder, environment, logger.forComponent('config'))
  )

/**
 * Reads service.json for editing. Throws CommandError if the file only refers to a remote configuration. In the error
 * message, `what` names the failed action, and `remedy` tells the user what to do instead.
 */
export const localDocument = async (folder: Folder, what: string, remedy: string): Promise<JsonObject> =>
  await doing('loading configurations', async () => {
    const document = await readDocument(folder)
    if (sourceOf(document) === undefined) return document
    throw new CommandError(what, `service.json refers to a remote configuration ("source"). ${remedy}`)
  })

/** Runs `use` while holding the folder's lock, so that no daemon or other command can access the folder. */
export async function withLock<T> (folder: Folder, use: () => Promise<T>): Promise<T> {
  const lock = await doing('obtaining execution lock', async () => await lockFolder(folder.path))
  return await whileHolding(lock, use)
}
