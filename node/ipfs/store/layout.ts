/** Defines the paths inside `ipfs_connector.helia.folder`, and detects the store's format from those that exist. */
import type { Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { HeliaConfig } from '../../../src/config/sections/helia.ts'
import { namesIn } from '../../store/level-folder.ts'
import { makeFolder } from '../../system/chown.ts'
import { writeDurable } from '../../system/durable-write.ts'
import { codeOf } from '../../system/files.ts'
import { quoted } from '../../system/shell.ts'

export type StoreFormat = HeliaConfig['format']

export interface StoreFolders {
  readonly peer: string
  /** The resolved `ipfs_connector.helia.folder`. */
  readonly store: string
}

export const blocksFolder = (store: string): string => join(store, 'blocks')
/** The first disk of a pack store. */
export const packsFolder = (store: string): string => join(store, 'blocks', 'packs')
export const indexFolder = (store: string): string => join(store, 'index')
/** Returns the folder of the pin database in a store with block files. In a pack store, this path is a plain file. */
export const pinsFolder = (store: string): string => join(store, 'pins')
export const recordsFolder = (store: string, format: StoreFormat): string =>
  format === 'packs' ? join(store, 'records') : pinsFolder(store)
/** Returns the path of the marker file that exists while a conversion is unfinished. */
export const conversionMarker = (store: string): string => join(store, 'converting')

/** Returns the start of a `store` command for this peer, for use in messages. */
export const storeCommand = (peer: string): string => `pinswarm -c ${quoted(peer)} store`

export const statIfExists = async (path: string): Promise<Stats | undefined> =>
  await stat(path).catch((error: unknown) => {
    if (codeOf(error) !== 'ENOENT') throw error
    return undefined
  })

/**
 * Returns the format of a store, or undefined for a new store. A single file or folder that is specific to a format is
 * enough to detect it, because the rest of the store may have been lost.
 */
export async function formatOf (store: string): Promise<StoreFormat | undefined> {
  if (await statIfExists(recordsFolder(store, 'packs')) !== undefined) return 'packs'
  const pins = await statIfExists(pinsFolder(store))
  if (pins !== undefined) return pins.isDirectory() ? 'files' : 'packs'
  const names = await namesIn(blocksFolder(store))
  return names.includes('packs') ? 'packs' : names.some(({ length }) => length === 2) ? 'files' : undefined
}

export const isHalfConverted = async (store: string): Promise<boolean> =>
  await statIfExists(conversionMarker(store)) !== undefined

export async function refuseHalfConverted ({ peer, store }: StoreFolders): Promise<void> {
  if (!await isHalfConverted(store)) return
  throw new Error(
    `the conversion of ${store} is not finished. Run \`${storeCommand(peer)} convert packs\`, or \`convert files\``
  )
}

/** Replaces a small file of the store, so that the change survives a power loss. */
export async function writeStoreFile (path: string, text: string): Promise<void> {
  await writeDurable(path, `${text}\n`, 0o644)
}

export const pinsFileText = 'This store uses packs. Keep this file: it stops pinswarm 0.3.0 and earlier.'

/**
 * Creates the plain file `pins`, which makes releases up to 0.3.0 fail to start. They cannot read packs, so they must
 * not open this store.
 */
export async function stopEarlierReleases (store: string): Promise<void> {
  const path = pinsFolder(store)
  const found = await statIfExists(path)
  if (found?.isDirectory() === true) {
    throw new Error(`${store} has two pin databases: "records" for packs, and "pins" for block files. Move one away`)
  }
  if (found !== undefined) return
  await makeFolder(store)
  await writeStoreFile(path, pinsFileText)
}
