/**
 * The ID that ties the block folders, the pin records and the peer's folder together. Each of them has a file
 * `store-id`, so that an unmounted or replaced disk is noticed before anything is created on it.
 */
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { defaultStoreFormat } from '../../../src/config/sections/helia.ts'
import { namesIn } from '../../store/level-folder.ts'
import { makeFolder } from '../../system/chown.ts'
import { codeOf, lacksDescriptors } from '../../system/files.ts'
import { syncFolder } from '../../system/fsync-directory.ts'
import { quoted } from '../../system/shell.ts'
import type { DirectReads } from '../disks/direct-reads.ts'
import { accessRemedy } from '../disks/health.ts'
import { packIdOf } from '../packs/records.ts'
import { hasAddedDisks, type ListedDisk, pathOfDisk, readDisks } from './disk-list.ts'
import type { StoreFolders, StoreFormat } from './layout.ts'
import {
  blocksFolder,
  formatOf,
  isHalfConverted,
  packsFolder,
  recordsFolder,
  stopEarlierReleases,
  storeCommand,
  writeStoreFile
} from './layout.ts'

export const idFileName = 'store-id'
/**
 * The placeholder in the peer's `store-id` file while the store's first ID is being assigned. If it is found after a
 * crash, the assignment is repeated.
 */
const pending = 'pending'
/**
 * A marker that `store accept` appends to the ID in the peer's `store-id` file. It stays there until the peer has
 * scheduled a check of its pins.
 */
const accepted = 'accepted'
/** The maximum number of bytes that are decoded from a `store-id` file. */
const maxLength = 100

export class WrongDiskError extends Error {
  override name = 'WrongDiskError'
}

const wrongId = (folder: string, found: string | undefined, remedy: string): WrongDiskError =>
  new WrongDiskError(
    `${folder} ${
      found === undefined ? 'has no store ID' : 'belongs to another store'
    }. Mount the right disk, or run ${remedy}`
  )

/** Returns the store ID of a folder, if it has one. With `reads`, rejects if only the page cache still has the ID. */
export async function readId (folder: string, reads?: DirectReads): Promise<string | undefined> {
  const path = join(folder, idFileName)
  try {
    await reads?.check(path)
    return new TextDecoder().decode((await readFile(path)).subarray(0, maxLength)).trim()
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

/** Writes the `store-id` file of a folder. Creates the folder if it is missing. */
export async function writeId (folder: string, text: string): Promise<void> {
  await makeFolder(folder)
  await syncFolder(dirname(folder))
  await writeStoreFile(join(folder, idFileName), text)
}

/** Returns the folders without which the store cannot be used. With added disks, no single disk is essential. */
export function essentialParts (store: string, format: StoreFormat, disks: readonly ListedDisk[]): readonly string[] {
  const blocks = format === 'files' ? [blocksFolder(store)] : hasAddedDisks(disks) ? [] : [packsFolder(store)]
  return [...blocks, recordsFolder(store, format)]
}

/** Returns the folders that a conversion needs: the block folders of both formats, and the pin database. */
export const conversionParts = (store: string, format: StoreFormat): readonly string[] => [
  blocksFolder(store),
  packsFolder(store),
  recordsFolder(store, format)
]

/** Throws WrongDiskError unless every folder in `parts` has this store ID. */
export async function requireId (
  peer: string,
  parts: readonly string[],
  id: string,
  reads?: DirectReads
): Promise<void> {
  const ids = await Promise.all(parts.map(async (folder) => ({ folder, found: await readId(folder, reads) })))
  const wrong = ids.find(({ found }) => found !== id)
  if (wrong === undefined) return
  throw wrongId(
    wrong.folder,
    wrong.found,
    `\`${storeCommand(peer)} accept\` to use this folder and fetch what is missing`
  )
}

/** Throws WrongDiskError unless a disk of a pack store is present, and belongs to that store. */
export async function requireDisk (
  { peer, store }: StoreFolders,
  disk: ListedDisk,
  id: string,
  reads?: DirectReads
): Promise<void> {
  const folder = pathOfDisk(store, disk)
  const remedy = `\`${storeCommand(peer)} disk forget ${quoted(folder)}\` to give it up`
  const found = await readId(folder, reads).catch((cause: unknown) => {
    if (lacksDescriptors(cause)) throw cause
    const advice = accessRemedy(folder, cause) ?? `Check the disk, or run ${remedy}`
    throw new WrongDiskError(`cannot read ${folder} (${codeOf(cause)}). ${advice}`, { cause })
  })
  if (found === id) return
  const hasPacks = (await namesIn(folder).catch(() => [])).some(packIdOf)
  throw wrongId(
    folder,
    found,
    hasPacks ? `\`${storeCommand(peer)} disk add --force ${quoted(folder)}\` to use its packs` : remedy
  )
}

export interface Identified {
  /** The store's ID. Undefined for a new store, and for one that an earlier release wrote without an ID. */
  readonly id?: string
  /**
   * How the store relates to the peer.
   *
   * - `known`: the peer's folder has the store's ID.
   * - `accepted`: `store accept` has assigned the store to the peer, so blocks may be missing.
   * - `unknown`: the peer's folder does not have the ID yet.
   */
  readonly state: 'known' | 'accepted' | 'unknown'
}

/**
 * Compares the store IDs of the peer's folder and of the folders in `parts`, without changing anything. Throws
 * WrongDiskError if the peer must not use the store.
 */
export async function identify (peer: string, parts: readonly string[], reads?: DirectReads): Promise<Identified> {
  const [remembered, mark] = (await readId(peer))?.split(' ') ?? []
  let id = remembered
  for (const folder of parts.toReversed()) id ??= await readId(folder)
  if (id === undefined || id === pending) return { state: 'unknown' }
  await requireId(peer, parts, id, reads)
  return { id, state: remembered === undefined ? 'unknown' : mark === accepted ? 'accepted' : 'known' }
}

async function writeIds (parts: readonly string[], id = randomBytes(16).toString('hex')): Promise<string> {
  for (const folder of parts) await writeId(folder, id)
  return id
}

/** Gives a store its first ID. The caller completes the step by writing the ID to the peer's folder. */
export async function assignId (peer: string, parts: readonly string[]): Promise<string> {
  await writeId(peer, pending)
  return await writeIds(parts)
}

/**
 * Returns the store ID of the pin database or of the peer's folder. It selects the first of the two that one of the
 * disks also has, or else the first that exists.
 */
async function idOfDisks (
  { peer, store }: StoreFolders,
  format: StoreFormat,
  disks: readonly ListedDisk[]
): Promise<string | undefined> {
  const ids = [await readId(recordsFolder(store, format)), (await readId(peer))?.split(' ')[0]]
    .filter((id) => id !== undefined)
  const onDisks = await Promise.all(disks.map((disk) => readId(pathOfDisk(store, disk)).catch(() => undefined)))
  return ids.find((id) => onDisks.includes(id)) ?? ids[0]
}

/**
 * Implements `store accept`: makes the existing folders the peer's store, and creates missing folders. Returns false if
 * they already were its store. If no folder reveals the store's format, `newFormat` is used.
 */
export async function acceptStore (
  folders: StoreFolders,
  newFormat: StoreFormat = defaultStoreFormat
): Promise<boolean> {
  const { peer, store } = folders
  const [format, disks] = [await formatOf(store) ?? newFormat, await readDisks(store)]
  const isConverting = await isHalfConverted(store)
  const parts = isConverting ? conversionParts(store, format) : essentialParts(store, format, disks)
  try {
    await identify(peer, parts)
    return false
  } catch (error) {
    if (!(error instanceof WrongDiskError)) throw error
  }
  if (format === 'packs' && !isConverting) await stopEarlierReleases(store)
  // Assign a new ID, so that the replaced disk is refused if it is mounted again. A store with added disks keeps its ID
  // instead, because those disks have the ID too.
  const kept = hasAddedDisks(disks) ? await idOfDisks(folders, format, disks) : undefined
  // Write the peer's `store-id` file last, so that the replaced disk stays valid if writing to the new folders fails.
  await writeId(peer, `${await writeIds(parts, kept)} ${accepted}`)
  return true
}
