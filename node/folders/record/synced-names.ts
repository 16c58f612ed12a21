/** Finds the names that a folder shares with others, and keeps two commands from changing a synced folder at once. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { decodeFolderRecord } from '../../../src/features/folders/record-codec.ts'
import type { FolderRecord } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { note } from '../../client/notes.ts'
import { isLockTaken, lockFile, whileHolding } from '../../folder/lock.ts'
import { fileError } from '../disk/files.ts'
import { locationsOf } from '../disk/patterns.ts'
import { makeStateFolder, noServer, readOwnFile, recordsInside, shortHash } from './places.ts'

const lockInterval = 200

/** Returns the settings of the records in a folder that merge. They may be damaged or planted. */
async function mergingRecords (folder: string): Promise<readonly FolderRecord[]> {
  const records: FolderRecord[] = []
  for (const { path, name, server } of recordsInside(folder)) {
    // The first line is the checksum.
    const record = await readOwnFile(path).then((text) => decodeFolderRecord(text.slice(text.indexOf('\n') + 1), false))
      .catch(() => undefined)
    if (server !== noServer && record?.merges === true && shortHash(record.name) === name) records.push(record)
  }
  return records
}

/** Lists the names into which a folder merges, and those of them with which it syncs. */
export async function sharedNames (folder: string): Promise<Record<'merged' | 'synced', readonly string[]>> {
  const records = await mergingRecords(folder)
  const namesOf = (some: readonly FolderRecord[]) => [...new Set(some.map(({ name }) => name))].sort()
  return { merged: namesOf(records), synced: namesOf(records.filter(({ synced }) => synced !== undefined)) }
}

/** Runs `work` once no other command of this user syncs the folder. */
export async function withFolderLock<T> (context: ClientContext, folder: string, work: () => Promise<T>): Promise<T> {
  const real = locationsOf(folder).at(-1) ?? folder
  const path = join(await makeStateFolder(context.environment), `${shortHash(real)}.lock`)
  for (let attempt = 0;; attempt++) {
    const lock = await lockFile(path).catch((error: unknown) => {
      if (!isLockTaken(error)) throw fileError('lock', path, (error as Error).cause)
    })
    if (lock !== undefined) return await whileHolding(lock, work)
    if (attempt === 0) note(context, `Waiting for another command that is using ${real}`)
    await sleep(lockInterval, undefined, { signal: context.signal })
  }
}

/** Runs a publish or an update. In a folder that syncs, it waits for its turn. */
export const besideSync = async <T>(context: ClientContext, folder: string, work: () => Promise<T>): Promise<T> =>
  await ((await sharedNames(folder)).synced.length > 0 ? withFolderLock(context, folder, work) : work())
