/**
 * Repairs a LevelDB folder. LevelDB's own repair does not verify checksums, so a damaged table can corrupt the store or
 * crash the process. Damaged tables are therefore moved out first, and their intact entries are written back
 * afterwards.
 */
import { ClassicLevel } from 'classic-level'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { StoreError } from '../../src/base/store/errors.ts'
import { makeFolder } from '../system/chown.ts'
import { rename } from '../system/rename.ts'
import { diagnose } from './level-diagnosis.ts'
import { damagedError, openError } from './level-errors.ts'
import { markOpen } from './level-folder.ts'
import { currentManifest } from './level-manifest.ts'
import type { Table } from './level-table.ts'
import { readTable } from './level-table.ts'

/** Folder for damaged tables. LevelDB's own repair uses the same one. */
const lostName = 'lost'
/** Number of entries written back per batch. */
const batchSize = 1000

/**
 * Rebuilds a usable store from the intact data, and moves damaged files to the `lost` subfolder. Old values may
 * reappear, so derived data must be rebuilt.
 */
export async function repairFolder (folder: string): Promise<void> {
  const names = await readdir(folder).catch(() => [])
  if (names.length === 0) throw new StoreError('unavailable', `no store found in ${folder}`)
  const lost = join(folder, lostName)
  try {
    await makeFolder(lost)
    // Move damaged tables to the `lost` folder. Their intact entries are written back later, along with those of any
    // tables that an interrupted repair left there.
    for (const name of names.filter(isTable)) {
      if (await tableIn(join(folder, name)).then((table) => table?.isWhole !== true)) {
        await rename(join(folder, name), join(lost, name))
      }
    }
    await ClassicLevel.repair(folder)
    await writeBack(folder, lost)
  } catch (error) {
    throw openError(folder, await diagnose(folder, error))
  }
  await markOpen(folder, 'gaps')
}

/** Throws StoreError if a table fails its checksums. Skips the unfinished tables that a crash has left. */
export async function checkTables (folder: string): Promise<void> {
  const names = await readdir(folder).catch(() => [])
  const manifest = await currentManifest(folder, names)
  for (const name of names.filter(isTable)) {
    if (manifest?.live.has(Number.parseInt(name, 10)) === false) continue
    const table = await tableIn(join(folder, name))
    if (table?.isWhole !== true) throw damagedError(folder, `the file ${name} failed checksum verification`)
  }
}

const isTable = (name: string): boolean => /\.(ldb|sst)$/.test(name)

/** Reads a table file. Returns undefined if none of it is readable. */
async function tableIn (path: string): Promise<Table | undefined> {
  const bytes = await readFile(path)
  try {
    return readTable(bytes)
  } catch {
    return undefined
  }
}

async function writeBack (folder: string, lost: string): Promise<void> {
  const database = new ClassicLevel<Uint8Array, Uint8Array>(folder, { keyEncoding: 'view', valueEncoding: 'view' })
  try {
    await database.open()
    for (const name of (await readdir(lost)).filter(isTable)) {
      const table = await tableIn(join(lost, name))
      if (table !== undefined) { for (const entries of chunksOf(table)) await putMissing(database, entries) }
    }
  } finally {
    await database.close()
  }
}

type Entry = readonly [key: Uint8Array, value: Uint8Array]

function* chunksOf (table: Table): Generator<readonly Entry[]> {
  let chunk: Entry[] = []
  for (const entry of table.entries()) {
    chunk.push(entry)
    if (chunk.length < batchSize) continue
    yield chunk
    chunk = []
  }
  yield chunk
}

/**
 * Writes recovered entries whose keys are not in the database. Existing entries are kept, because they may be newer. If
 * a key occurs more than once, its first entry is the newest.
 */
async function putMissing (database: ClassicLevel<Uint8Array, Uint8Array>, entries: readonly Entry[]): Promise<void> {
  const existing = await database.getMany(entries.map(([key]) => key))
  const missing = new Map(
    entries.flatMap(([key, value], at) =>
      existing[at] === undefined ? [[Buffer.from(key).toString('latin1'), { type: 'put', key, value }] as const] : []
    ).toReversed()
  )
  await database.batch([...missing.values()])
}
