/** Converts the store of a stopped peer between block files and packs. */
import { lstat, rm, rmdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { errorText, type Logger } from '../../../../src/base/component.ts'
import { namesIn } from '../../../store/level-folder.ts'
import { openLevelStore } from '../../../store/level-store.ts'
import { quoted } from '../../../system/shell.ts'
import { isCounterName } from '../../disks/counter.ts'
import { removeLock } from '../../disks/lock.ts'
import type { ScanProgress } from '../../packs/audit.ts'
import { reserveName } from '../../packs/disk.ts'
import { IndexDamagedError } from '../../packs/pack-index.ts'
import { packIdOf } from '../../packs/records.ts'
import { diskListFile, diskReportFile, firstDisk, hasAddedDisks, type ListedDisk, readDisks } from '../disk-list.ts'
import { DiskLocks } from '../disk-locks.ts'
import type { StoreFolders, StoreFormat } from '../layout.ts'
import {
  blocksFolder,
  formatOf,
  indexFolder,
  isHalfConverted,
  packsFolder,
  recordsFolder,
  stopEarlierReleases
} from '../layout.ts'
import { deleteIndex, openPacks } from '../open-packs.ts'
import type { Reserves } from '../reserves.ts'
import { assignId, conversionParts, essentialParts, identify, idFileName, requireId, writeId } from '../store-id.ts'
import { type ConversionContext, nodeFolderSystem } from './context.ts'
import { runConversion } from './steps.ts'

export interface ConvertComponents extends Pick<ConversionContext, 'onTotal' | 'onMoved' | 'onSkipped'> {
  readonly reserves: Reserves
  readonly log: Logger
  readonly onScan?: ScanProgress | undefined
}

const unlimited = BigInt(Number.MAX_SAFE_INTEGER)

/**
 * Converts the store to the `target` format. Returns false if it already has that format. The caller must hold the lock
 * of the peer's folder.
 */
export async function convertStore (
  folders: StoreFolders,
  target: StoreFormat,
  components: ConvertComponents
): Promise<boolean> {
  const { peer, store } = folders
  const { reserves, log, onScan: onProgress } = components
  const id = await reserves.withRoom(async () => await prepare(folders, target))
  if (id === undefined) return false
  const folder = packsFolder(store)
  // Delete the reserve files, because the copied blocks need their space. The peer recreates them when it runs.
  for (const holder of [folder, ...reserves.databaseFolders]) await rm(join(holder, reserveName), { force: true })
  const locks = new DiskLocks(peer, log)
  const check = async (): Promise<void> => {
    await locks.check(folder, async () => await requireId(peer, conversionParts(store, 'packs'), id))
    await locks.check(blocksFolder(store), async () => {})
  }
  const disks = [{ folder, check }]
  try {
    await runConversion({
      ...components,
      store,
      fs: nodeFolderSystem,
      openRecords: async (path) => await openLevelStore(path, { writeBufferSize: 4 << 20 }),
      openPacks: async (records) =>
        await openPacks(
          store,
          { disks, records, reserves, log },
          { storageMax: unlimited, createsReserves: false, onProgress }
        )
    }, target)
  } catch (cause) {
    if (cause instanceof IndexDamagedError) await deleteIndex(store)
    throw new Error(`${errorText(cause)}. To continue or to go back, run \`store convert\` again`, { cause })
  } finally {
    await locks.close()
  }
  if (target === 'files') await removePackFolders(store)
  return true
}

/**
 * Checks that the store can be converted, and writes its ID to the folders of both formats. Returns the ID, or
 * undefined if there is nothing to convert.
 */
async function prepare ({ peer, store }: StoreFolders, target: StoreFormat): Promise<string | undefined> {
  const [format, disks, isResumed] = [await formatOf(store), await readDisks(store), await isHalfConverted(store)]
  if (format === undefined) throw new Error(`${store} has no store. Mount its disk, or start pinswarm to create one`)
  const parts = isResumed ? conversionParts(store, format) : essentialParts(store, format, disks)
  let { id } = await identify(peer, parts)
  if (!isResumed) {
    // A pack store may still have block files that an earlier conversion could not read. If so, convert it again.
    const hasBlockFiles = (await namesIn(blocksFolder(store))).some(({ length }) => length === 2)
    if (format === target && (target === 'files' || !hasBlockFiles || hasAddedDisks(disks))) return undefined
    if (hasAddedDisks(disks)) throw tooManyDisks(store, disks)
    if (format === 'packs') await stopEarlierReleases(store)
    await requireMovable(store, recordsFolder(store, format))
  }
  if (id === undefined) await writeId(peer, id = await assignId(peer, parts))
  for (const folder of conversionParts(store, format)) if (!parts.includes(folder)) await writeId(folder, id)
  return id
}

function tooManyDisks (store: string, disks: readonly ListedDisk[]): Error {
  const usesFirst = disks.some(({ folder, emptying }) => folder === firstDisk && emptying !== true)
  const commands = [
    ...usesFirst ? [] : [`add ${quoted(packsFolder(store))}`],
    ...disks.filter(({ folder }) => folder !== firstDisk).map(({ folder }) => `empty ${quoted(folder)}`)
  ].map((command) => `\`store disk ${command}\``)
  return new Error(`block files use only the first disk. Before you convert, run ${commands.join(', then ')}`)
}

async function requireMovable (store: string, database: string): Promise<void> {
  if ((await lstat(database)).dev !== (await stat(store)).dev) {
    throw new Error(`${database} is a mount point, and cannot be renamed. Mount its disk elsewhere, and link to it`)
  }
  // Open the database as a test. That fails if it is damaged, or if a peer with another configuration folder uses it.
  await (await openLevelStore(database)).close()
}

/**
 * Removes the folders of the pack format. A folder that cannot be removed, such as a mount point, is left in place.
 * That is harmless, because the store now uses block files and ignores these folders.
 */
async function removePackFolders (store: string): Promise<void> {
  await deleteIndex(store)
  await removeLock(packsFolder(store))
  const names = await namesIn(packsFolder(store))
  // Keep the disk's counter files if a damaged pack remains, because a later conversion back to packs needs them.
  const counters = names.some(packIdOf) ? [] : names.filter(isCounterName).map((name) => join(packsFolder(store), name))
  for (const file of [...counters, join(packsFolder(store), idFileName), diskListFile(store), diskReportFile(store)]) {
    await rm(file, { force: true })
  }
  for (const folder of [packsFolder(store), indexFolder(store)]) await rmdir(folder).catch(() => {})
}
