/**
 * The ID that ties the block folder, the pin records and the peer's folder together. Each of them has a file
 * `store-id`, so that an unmounted or replaced disk is noticed before anything is created on it.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { makeFolder } from '../system/chown.ts'
import { codeOf, writeAtomic } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { readFile } from './file-io.ts'
import { blocksFolder, pinsFolder } from './pins-folder.ts'

export interface StoreFolders {
  readonly peer: string
  /** The resolved `ipfs_connector.helia.folder`. */
  readonly store: string
}

const fileName = 'store-id'
/** The text of the peer's file while the store gets its first ID. After a crash, that step is repeated. */
const pending = 'pending'
/** Follows the ID in the peer's file from `store accept` until the peer has scheduled the check of its pins. */
const accepted = 'accepted'
/** Number of bytes that are decoded from a file. */
const maxLength = 100

export class WrongDiskError extends Error {
  override name = 'WrongDiskError'
  constructor (peer: string, folder: string, found: string | undefined) {
    super(
      `${folder} ${found === undefined ? 'has no store ID' : 'belongs to another store'}. Mount the right disk, or run `
        + `\`ipfs-cluster-service -c "${peer}" store accept\` to use this folder and fetch what is missing`
    )
  }
}

async function read (folder: string): Promise<string | undefined> {
  try {
    return new TextDecoder().decode((await readFile(join(folder, fileName))).subarray(0, maxLength)).trim()
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

async function write (folder: string, text: string): Promise<void> {
  await writeAtomic(join(folder, fileName), `${text}\n`, 0o644)
  await syncFolder(folder)
}

const partsOf = (store: string): readonly string[] => [blocksFolder(store), pinsFolder(store)]

/** Throws WrongDiskError unless both the blocks and the pin records have this ID. */
export async function requireId ({ peer, store }: StoreFolders, id: string): Promise<void> {
  const parts = await Promise.all(partsOf(store).map(async (folder) => ({ folder, found: await read(folder) })))
  const wrong = parts.find(({ found }) => found !== id)
  if (wrong !== undefined) throw new WrongDiskError(peer, wrong.folder, wrong.found)
}

export interface Identified {
  /** Undefined for a new store, and for one that an earlier version wrote. */
  readonly id?: string
  /** `accepted` means that blocks may be missing. `unknown` means that the peer's folder does not have the ID yet. */
  readonly state: 'known' | 'accepted' | 'unknown'
}

/** Reads the IDs, and changes nothing. Throws WrongDiskError if the peer must not use the store. */
export async function identify ({ peer, store }: StoreFolders): Promise<Identified> {
  const [remembered, mark] = (await read(peer))?.split(' ') ?? []
  const id = remembered ?? await read(pinsFolder(store)) ?? await read(blocksFolder(store))
  if (id === undefined || id === pending) return { state: 'unknown' }
  await requireId({ peer, store }, id)
  return { id, state: remembered === undefined ? 'unknown' : mark === accepted ? 'accepted' : 'known' }
}

export async function rememberId ({ peer }: StoreFolders, id: string): Promise<void> {
  await write(peer, id)
}

/** The ID is always a new one, so that a former disk is noticed if it returns. */
async function writeNewId (store: string): Promise<string> {
  const id = randomBytes(16).toString('hex')
  for (const folder of partsOf(store)) {
    await makeFolder(folder)
    await write(folder, id)
  }
  await syncFolder(store)
  return id
}

/** Gives a store its first ID. The caller completes the step with `rememberId`. */
export async function assignId ({ peer, store }: StoreFolders): Promise<string> {
  await write(peer, pending)
  return await writeNewId(store)
}

/** Makes the present folders the peer's store, and creates missing ones. Returns false if they already were. */
export async function acceptStore (folders: StoreFolders): Promise<boolean> {
  try {
    await identify(folders)
    return false
  } catch (error) {
    if (!(error instanceof WrongDiskError)) throw error
  }
  // The peer's file changes last, so that the former disk stays valid if the new folders cannot be written.
  await write(folders.peer, `${await writeNewId(folders.store)} ${accepted}`)
  return true
}
