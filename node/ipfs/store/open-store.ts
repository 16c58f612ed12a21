/** Opens the pin records and the blocks of the embedded store, in the format that its folder has. */
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { errorText, type Logger } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { defaultStoreFormat } from '../../../src/config/sections/helia.ts'
import type { BlockStorage } from '../../../src/content/ipfs/embedded/block-storage.ts'
import { schedulePinCheck } from '../../../src/content/ipfs/embedded/pins/pin-check.ts'
import { openLevelStore } from '../../store/level-store.ts'
import { makeFolder } from '../../system/chown.ts'
import { fileVersion, lacksDescriptors } from '../../system/files.ts'
import { endUpgrade, predatesCounters, startCounting } from '../disks/counter.ts'
import { DirectReads } from '../disks/direct-reads.ts'
import { nodeFileSystem } from '../disks/file-system.ts'
import { type WatchedDatabase, watchedDatabase } from '../disks/watched.ts'
import { FileBlocks } from '../files/file-blocks.ts'
import { compareFolder } from '../files/folder-counter.ts'
import { passesSpotCheck } from '../files/spot-check.ts'
import { forgetSize } from '../files/used-space.ts'
import type { DiskSettings } from '../packs/disk.ts'
import type { PackBlocks, PackOptions } from '../packs/pack-blocks.ts'
import { IndexDamagedError } from '../packs/pack-index.ts'
import { diskListFile, hasAddedDisks, type ListedDisk, pathOfDisk, readDisks, writeReport } from './disk-list.ts'
import { DiskLocks } from './disk-locks.ts'
import type { StoreFolders, StoreFormat } from './layout.ts'
import {
  blocksFolder,
  formatOf,
  packsFolder,
  recordsFolder,
  refuseHalfConverted,
  stopEarlierReleases
} from './layout.ts'
import { deleteIndex, openPacks } from './open-packs.ts'
import type { Reserves } from './reserves.ts'
import { assignId, essentialParts, identify, requireDisk, requireId, writeId, WrongDiskError } from './store-id.ts'

export interface OpenStoreComponents {
  readonly folders: StoreFolders
  readonly reserves: Reserves
  readonly log: Logger
  /** Called when the store can no longer be used. Returns the error with which the store's operations then reject. */
  readonly lose: (cause: unknown) => Error
  /** Called when the store may have more space, or blocks that were missing, for example on an added disk. */
  readonly onGrowth?: (() => void) | undefined
}

export interface OpenStoreOptions extends Omit<PackOptions, 'databaseFolders'> {
  /** The format of a new store. @default that of `ipfs_connector.helia.format` */
  readonly format?: StoreFormat | undefined
  /** Whether an idle disk is tested once a day, instead of every hour. @default false */
  readonly letDisksSleep?: boolean | undefined
}

/** An open store. It is usable until it is closed or its disk is lost. */
export interface OpenStore {
  readonly records: Store
  readonly blocks: BlockStorage & (FileBlocks | PackBlocks)
  /** Checks the disks, and starts the background work that is due. Call it every few seconds. */
  readonly poll: () => Promise<void>
  readonly problems: () => readonly string[]
  /** Returns the reason why a database of the store takes no writes, if there is one. */
  readonly databaseFailure: () => Error | undefined
  readonly close: () => Promise<void>
}

interface Context extends OpenStoreComponents {
  readonly records: Store
  readonly id: string | undefined
  readonly locks: DiskLocks
  readonly reads: DirectReads
  readonly tasks: TaskGroup
}

interface OpenBlocks extends Omit<OpenStore, 'records' | 'databaseFailure'> {
  readonly index?: WatchedDatabase
}

/**
 * Opens the store, or creates it if the peer never had one. Throws WrongDiskError if its disk is missing or belongs to
 * another store.
 */
export async function openStore (components: OpenStoreComponents, options: OpenStoreOptions): Promise<OpenStore> {
  const { folders, folders: { peer, store }, reserves, log } = components
  await refuseHalfConverted(folders)
  const format = await formatOf(store) ?? options.format ?? defaultStoreFormat
  const parts = essentialParts(store, format, await readDisks(store))
  const reads = new DirectReads(options.letDisksSleep)
  const { state, id: found } = await identify(peer, parts, reads)
  if (format === 'packs') {
    // Write this marker file before creating the folders. If creation is interrupted, `formatOf` uses it to recognize a
    // pack store.
    await stopEarlierReleases(store)
    if (found === undefined) await makeFolder(packsFolder(store))
  }
  const folder = recordsFolder(store, format)
  const database = watchedDatabase(await openLevelStore(folder, { onFull: reserves.release }), folder)
  const [records, locks, tasks] = [database.store, new DiskLocks(peer, log), new TaskGroup({ log }, 'debug')]
  const closeOwn = async (): Promise<void> => {
    await tasks.idle()
    await locks.close()
    await records.close()
  }
  try {
    const blocks = blocksFolder(store)
    // After `store accept`, no longer assume that a disk without a write counter matches the pin database. The accepted
    // folders may have been written with another database, possibly by a release that had no counters.
    if (state === 'accepted') await startCounting(records)
    if (
      state === 'accepted' || (state === 'unknown' && format === 'files' && !await passesSpotCheck(records, blocks))
    ) {
      log.warn('%s may lack blocks: checking all pins, and fetching what is missing', blocks)
      await schedulePinCheck(records)
      await forgetSize(blocks)
    }
    const id = state === 'known' ? found : await saveId(components, parts, found)
    const context = { ...components, records, id, locks, reads, tasks }
    const opened =
      await (format === 'packs' ? openPackBlocks(context, options) : openFileBlocks(context, parts, options))
    const databases = [database, ...opened.index === undefined ? [] : [opened.index]]
    const failures = (): readonly Error[] => databases.flatMap(({ failure }) => failure() ?? [])
    const problems = (): readonly string[] => [...opened.problems(), ...failures().map(({ message }) => message)]
    let knownProblems = ''
    let { finds } = opened.blocks
    return {
      records,
      blocks: opened.blocks,
      databaseFailure: () => failures()[0],
      problems,
      poll: async () => {
        // A new problem, such as a failed write, may be the first sign of a dead disk.
        if (knownProblems !== (knownProblems = problems().join())) reads.expire()
        await opened.poll()
        for (const { probe } of databases) tasks.spawn('testing a database', probe)
        if (finds !== (finds = opened.blocks.finds)) components.onGrowth?.()
      },
      close: async () => {
        tasks.abort()
        try {
          await opened.close()
        } finally {
          await closeOwn()
        }
      }
    }
  } catch (error) {
    await closeOwn()
    throw error
  }
}

/**
 * Saves the store's ID in the peer's folder, assigning a new ID if there is none, and returns it. If no ID can be
 * assigned now, for example on a full disk, the store is used without one.
 */
async function saveId (
  { folders: { peer }, log }: OpenStoreComponents,
  parts: readonly string[],
  id: string | undefined
): Promise<string | undefined> {
  try {
    id ??= await assignId(peer, parts)
    await writeId(peer, id)
  } catch (error) {
    log.warn('failed to save the ID of the store, will retry at the next start: %s', errorText(error))
  }
  return id
}

/**
 * Returns a function that checks that the folders of an open store still have its ID. Concurrent calls share one check.
 * Once a check has found the disk lost, all later calls fail too, so that a write that began before the loss is never
 * acknowledged.
 */
function checker ({ folders, id, reads, lose }: Context, parts: () => readonly string[]): () => Promise<void> {
  let checking: Promise<void> | undefined
  const check = async (expected: string): Promise<void> => {
    try {
      await requireId(folders.peer, parts(), expected, reads)
    } catch (error) {
      if (!lacksDescriptors(error)) throw lose(error)
      checking = undefined
      throw error
    }
    checking = undefined
  }
  return async () => {
    if (id !== undefined) await (checking ??= check(id))
  }
}

async function openFileBlocks (
  context: Context,
  parts: readonly string[],
  { storageMax, sync }: OpenStoreOptions
): Promise<OpenBlocks> {
  const { folders, records, locks, tasks, log, lose } = context
  const folder = blocksFolder(folders.store)
  const checkIds = checker(context, () => parts)
  const check = async (): Promise<void> => await locks.check(folder, checkIds)
  await makeFolder(folder)
  await check()
  const isUpgrade = await predatesCounters(records)
  const now = (): number => performance.now()
  const { counter, age } = await compareFolder({ folder, fs: nodeFileSystem, records, now }, isUpgrade)
  if (age !== 'current') await forgetSize(folder)
  if (isUpgrade && counter.isSaved) await endUpgrade(records)
  const blocks = await FileBlocks.open(folder, storageMax, log, { sync, store: records, records, check, counter })
  return {
    blocks,
    problems: () => blocks.problems(),
    poll: async () => {
      await blocks.check().catch((error: unknown) => {
        throw error instanceof WrongDiskError ? lose(error) : error
      })
      tasks.spawn('maintaining the block files', async () => await tasks.singleFlight('files', () => blocks.maintain()))
    },
    close: async () => await blocks.close()
  }
}

async function openPackBlocks (context: Context, options: OpenStoreOptions): Promise<OpenBlocks> {
  const { folders, folders: { store }, records, reserves, id, locks, reads, tasks, log, lose } = context
  let version = await fileVersion(diskListFile(store))
  let disks = await readDisks(store)
  const check = checker(context, () => essentialParts(store, 'packs', disks))
  const settingsOf = (disk: ListedDisk): DiskSettings => ({
    folder: pathOfDisk(store, disk),
    isDraining: disk.emptying,
    check: async () =>
      await locks.check(pathOfDisk(store, disk), async () => {
        await check()
        if (id !== undefined && hasAddedDisks([disk, ...disks])) await requireDisk(folders, disk, id, reads)
      })
  })
  const onDamage = async (remove: () => Promise<void>): Promise<void> => {
    await schedulePinCheck(records)
    await remove()
  }
  const components = { disks: disks.map(settingsOf), records, reserves, log, onDamage }
  const { blocks, index, close } = await openPacks(store, components, options)

  let listProblems: readonly string[] = []
  let isIndexDamaged = false
  const problems = (): readonly string[] => [...listProblems, ...blocks.problems()]
  const presentDisks = (): readonly string[] =>
    blocks.disks().flatMap(({ folder, state, used }) => state === 'missing' || used === 0 ? [] : folder)
  let present = presentDisks()
  const noticeMoreBlocks = async (): Promise<void> => {
    const before = present
    present = presentDisks()
    if (present.every((folder) => before.includes(folder))) return
    // An added disk is indexed one pack at a time, so wait for the scan to finish before reporting its blocks.
    await blocks.scanned()
    context.onGrowth?.()
  }
  const applyDiskList = async (): Promise<void> => {
    try {
      const current = await fileVersion(diskListFile(store))
      if (current !== version) {
        disks = await readDisks(store)
        await blocks.setDisks(disks.map(settingsOf))
        await locks.keep(disks.map((disk) => pathOfDisk(store, disk)))
        await blocks.retestDisks()
        version = current
        context.onGrowth?.()
      }
      listProblems = []
    } catch (error) {
      listProblems = [errorText(error)]
    }
    if (version === 'ENOENT') return
    await check()
    const failed = blocks.disks().flatMap(({ error, ...disk }) => error === undefined ? [] : { ...disk, error })
    const missing = failed.filter(({ state }) => state === 'missing')
    const unwritable = failed.filter(({ state }) => state !== 'missing')
    await reserves.withRoom(async () =>
      await writeReport(store, { version, problems: problems(), missing, unwritable })
    )
  }
  return {
    blocks,
    index,
    problems,
    poll: async () => {
      await blocks.check().catch((error: unknown) => {
        isIndexDamaged ||= error instanceof IndexDamagedError
        throw lacksDescriptors(error) ? error : lose(error)
      })
      tasks.spawn('applying the list of disks', async () => await tasks.singleFlight('disks', applyDiskList))
      tasks.spawn('looking for returned disks', noticeMoreBlocks)
      tasks.spawn('maintaining the packs', async () => await blocks.maintain())
    },
    close: async () => {
      await close()
      if (isIndexDamaged) await deleteIndex(store)
    }
  }
}
