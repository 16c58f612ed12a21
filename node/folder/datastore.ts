/**
 * Opens the database that holds the pinset, the private links and the ledger, and reports lost changes. A counter is
 * incremented at each start and stop, both in the database and in a separate file. If the file's counter is higher, the
 * database is an older copy or was created again.
 */
import { basename } from 'node:path'
import { errorText, type Logger } from '../../src/base/component.ts'
import { checksum } from '../../src/base/encoding/checksum.ts'
import type { Store } from '../../src/base/store/store.ts'
import { recordPinsetLoss } from '../../src/features/repair/lag/pinset-loss.ts'
import { hasDropped } from '../store/level-folder.ts'
import { type LevelStoreOptions, openLevelStore } from '../store/level-store.ts'
import { readIfExists, writeAtomic } from '../system/files.ts'
import type { Folder } from './folder.ts'

const counterKey = '/counter'

const counterText = (counter: number): string => `${counter} #${checksum(String(counter))}\n`

/** Returns 0 for a missing or damaged counter. */
function counterIn (text = ''): number {
  const counter = Number(/^\d{1,15}/.exec(text)?.[0] ?? 0)
  return text === counterText(counter) ? counter : 0
}

const counterPath = (folder: Folder, name: string): string => folder.at(`${basename(folder.at(name))}.counter`)

/** Makes a database that does not exist yet count as one that has lost changes. */
export async function markDatastoreLost (folder: Folder, name: string): Promise<void> {
  await writeAtomic(counterPath(folder, name), counterText(1), 0o644)
}

export interface Datastore {
  readonly store: Store
  readonly close: () => Promise<void>
}

/**
 * Opens the database in the folder `name`, which is the value of `datastore.leveldb.folder`. Throws StoreError if a
 * table of the database is damaged.
 */
export async function openDatastore (
  folder: Folder,
  name: string,
  log: Logger,
  options: LevelStoreOptions
): Promise<Datastore> {
  const path = folder.at(name)
  const file = counterPath(folder, name)
  const store = await openLevelStore(path, { ...options, verifiesTables: true })
  const stored = async (): Promise<number> => counterIn(new TextDecoder().decode(await store.get(counterKey)))
  // Increments both counters. The database is written first, so that a crash cannot leave the file's counter higher.
  const count = async (): Promise<void> => {
    const next = counterText(await stored() + 1)
    await store.batch([{ type: 'put', key: counterKey, value: new TextEncoder().encode(next) }], { sync: true })
    await writeAtomic(file, next, 0o644)
  }
  const check = async (): Promise<void> => {
    if (counterIn(await readIfExists(file)) > await stored() || await hasDropped(path)) {
      log.warn(
        `${path} has lost changes: it was deleted, restored from a copy, or damaged. Other servers send them again. `
          + 'If there is none, list the missing files with `pinswarm ipfs verify`. Also check the private links with '
          + '`pinswarm share`, because revoked ones may work again'
      )
      await recordPinsetLoss(store)
    }
    await count()
  }
  // Only log a failed counter update, because a peer must be able to start and stop on a full disk.
  const skip = (error: unknown): void => log.debug(`failed to update ${file}:`, errorText(error))
  await check().catch(skip)
  return {
    store,
    close: async () => {
      await count().catch(skip)
      await store.close()
    }
  }
}
