/** Opens the packs of a store together with their index, and replaces an index that is damaged. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import { StoreError } from '../../../src/base/store/errors.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { namesIn } from '../../store/level-folder.ts'
import { openLevelStore } from '../../store/level-store.ts'
import { isStoreFile } from '../../store/replace-store.ts'
import { type WatchedDatabase, watchedDatabase } from '../disks/watched.ts'
import { PackBlocks, type PackComponents, type PackOptions } from '../packs/pack-blocks.ts'
import { IndexDamagedError } from '../packs/pack-index.ts'
import { indexFolder } from './layout.ts'
import type { Reserves } from './reserves.ts'

export interface OpenPacksComponents extends Omit<PackComponents, 'index'> {
  readonly records: Store
  readonly reserves: Reserves
}

export interface OpenPacks {
  readonly blocks: PackBlocks
  readonly index: WatchedDatabase
  readonly close: () => Promise<void>
}

/** The cache is small. The keys are hashes, so lookups are scattered, and even a larger cache would rarely hit. */
const indexOptions = { cacheSize: 2 << 20, writeBufferSize: 4 << 20 } as const

/**
 * Deletes the files of the index, but keeps its folder, which may be a link or a mount point. `CURRENT` is deleted
 * first, so that a half-deleted index counts as damaged.
 */
export async function deleteIndex (store: string): Promise<void> {
  const folder = indexFolder(store)
  for (const name of ['CURRENT', ...(await namesIn(folder)).filter(isStoreFile)]) {
    await rm(join(folder, name), { force: true })
  }
}

/**
 * Opens the packs and their index, and rebuilds the index if it is damaged. The pin database must be open, because its
 * lock keeps other processes out while the index is replaced.
 */
export async function openPacks (
  store: string,
  components: OpenPacksComponents,
  options: PackOptions
): Promise<OpenPacks> {
  try {
    return await openOnce(store, components, options)
  } catch (error) {
    if (!(error instanceof IndexDamagedError || (error instanceof StoreError && error.reason === 'damaged'))) {
      throw error
    }
    components.log.warn('%s is damaged, and is rebuilt from the packs', indexFolder(store))
    components.log.debug('the damage of the index: %s', errorText(error))
    await deleteIndex(store)
    return await openOnce(store, components, options)
  }
}

async function openOnce (
  store: string,
  { reserves, ...components }: OpenPacksComponents,
  options: PackOptions
): Promise<OpenPacks> {
  const folder = indexFolder(store)
  const watched = watchedDatabase(await reserves.withRoom(() => openLevelStore(folder, indexOptions)), folder)
  const index = watched.store
  try {
    const { databaseFolders } = reserves
    const blocks = reserves.blocks = await PackBlocks.open({ ...components, index }, { ...options, databaseFolders })
    const close = async (): Promise<void> => {
      reserves.blocks = undefined
      try {
        await blocks.close()
      } finally {
        await index.close()
      }
    }
    return { blocks, index: watched, close }
  } catch (error) {
    await index.close()
    throw error
  }
}
