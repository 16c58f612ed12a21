/** Inspects and changes the disks of a pack store through its files, whether or not the peer runs. */
import { readdir, realpath, stat } from 'node:fs/promises'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { errorText } from '../../../src/base/component.ts'
import { isFolderLocked, lockFile, whileHolding } from '../../folder/lock.ts'
import { namesIn } from '../../store/level-folder.ts'
import { makeFolder } from '../../system/chown.ts'
import { diskSpace } from '../../system/disk-free.ts'
import { markAdopted } from '../disks/counter.ts'
import { DirectReads } from '../disks/direct-reads.ts'
import { nodeFileSystem } from '../disks/file-system.ts'
import { isDiskLocked } from '../disks/lock.ts'
import { packIdOf } from '../packs/records.ts'
import {
  diskListFile,
  firstDisk,
  type ListedDisk,
  maxDisks,
  pathOfDisk,
  readDisks,
  readReport,
  writeDisks
} from './disk-list.ts'
import { lockedDisk } from './disk-locks.ts'
import { formatOf, packsFolder, recordsFolder, refuseHalfConverted, statIfExists, type StoreFolders } from './layout.ts'
import { Reserves } from './reserves.ts'
import { identify, readId, requireDisk, writeId } from './store-id.ts'

export interface DiskInfo {
  readonly folder: string
  readonly state: 'active' | 'emptying' | 'missing' | 'unwritable'
  readonly packs: number
  /** The bytes of the packs, including deleted blocks that await compaction. */
  readonly size: number
  readonly free?: number | undefined
  /** Why the disk counts as missing or unwritable. */
  readonly error?: string | undefined
}

export const packsIn = async (folder: string): Promise<readonly string[]> =>
  (await readdir(folder)).filter((name) => packIdOf(name) !== undefined).map((name) => join(folder, name))

const belongsOnDisk = (name: string): boolean =>
  packIdOf(name) !== undefined || /^(\.|store-id|counter-|reserve$|lost\+found$)/.test(name)

/** Like `realpath`, but the path need not exist: resolves the symbolic links in the part that does. */
const realPathOf = async (path: string): Promise<string> =>
  await realpath(path).catch(async () =>
    dirname(path) === path ? path : join(await realPathOf(dirname(path)), basename(path))
  )

/**
 * Returns true if two paths lead to the same folder. Compares inodes as well as real paths, because a bind mount gives
 * a folder a second real path.
 */
async function isSameFolder (one: string, other: string): Promise<boolean> {
  const [first, second] = await Promise.all(
    [one, other].map(async (path) => await stat(path, { bigint: true }).catch(() => undefined))
  )
  return (first !== undefined && first.ino !== 0n && first.ino === second?.ino && first.dev === second.dev)
    || await realPathOf(one) === await realPathOf(other)
}

export class DiskEditor {
  readonly #folders: StoreFolders
  readonly #store: string
  readonly #id: string

  private constructor (folders: StoreFolders, id: string) {
    this.#folders = folders
    this.#store = folders.store
    this.#id = id
  }

  static async open (folders: StoreFolders): Promise<DiskEditor> {
    const { peer, store } = folders
    await refuseHalfConverted(folders)
    if (await formatOf(store) === 'files') {
      throw new Error(`${store} has block files, which use one disk. Stop pinswarm, and run \`store convert packs\``)
    }
    const { id } = await identify(peer, [recordsFolder(store, 'packs')])
    if (id === undefined) throw new Error(`${store} has no store yet. Start pinswarm to create it`)
    return new DiskEditor(folders, id)
  }

  async list (): Promise<readonly DiskInfo[]> {
    return await Promise.all((await readDisks(this.#store)).map(async (disk) => await this.#inspect(disk)))
  }

  async #inspect (disk: ListedDisk): Promise<DiskInfo> {
    const folder = pathOfDisk(this.#store, disk)
    try {
      // The page cache would answer for a disk that has died but is still mounted.
      await requireDisk(this.#folders, disk, this.#id, new DirectReads())
      const error = await this.#requireUsable(folder)
      const packs = await this.#packsOf(disk)
      let size = 0
      await forEachConcurrently(packs, 8, async (path) => {
        const found = await statIfExists(path)
        size += found?.size ?? 0
      })
      const space = await diskSpace(folder)
      const state = error !== undefined ? 'unwritable' : disk.emptying === true ? 'emptying' : 'active'
      return { folder, state, packs: packs.length, size, free: space && Number(space.free), error }
    } catch (error) {
      return { folder, state: 'missing', packs: 0, size: 0, error: errorText(error) }
    }
  }

  /**
   * Throws if the running peer reports the disk as missing, or if the peer is stopped and another process holds the
   * disk's lock. If the running peer cannot write to the disk, returns the reason.
   */
  async #requireUsable (folder: string): Promise<string | undefined> {
    const { peer } = this.#folders
    const isRunning = await isFolderLocked(peer)
    if (!isRunning && await isDiskLocked(folder)) throw lockedDisk(peer, folder)
    const report = isRunning ? await readReport(this.#store) : undefined
    const missing = report?.missing?.find((disk) => disk.folder === folder)
    if (missing !== undefined) throw new Error(missing.error)
    return report?.unwritable?.find((disk) => disk.folder === folder)?.error
  }

  /** Returns the state of the disk at `path`, or undefined if it is not a disk of this store. */
  async inspect (path: string): Promise<DiskInfo | undefined> {
    const listed = await this.#find(await readDisks(this.#store), path)
    return listed && await this.#inspect(listed)
  }

  /** Lists the packs of a disk. Checks its store ID before and after listing, because an unmounted disk looks empty. */
  async #packsOf (disk: ListedDisk): Promise<readonly string[]> {
    const check = async (): Promise<void> => await requireDisk(this.#folders, disk, this.#id)
    await check()
    const packs = await packsIn(pathOfDisk(this.#store, disk))
    await check()
    return packs
  }

  /** Returns true if the folder was a disk of this store, and has been emptied or given up. */
  async isFormerDisk (path: string): Promise<boolean> {
    // The store ID alone does not identify a disk, because the configuration folder and the pin database have the same
    // ID. So check the names of the files too.
    return await this.#find(await readDisks(this.#store), path) === undefined
      && await readId(path).catch(() => undefined) === this.#id && (await namesIn(path)).every(belongsOnDisk)
  }

  /**
   * Adds a disk, or puts a disk that is being emptied back into use. With `force`, it also adopts the packs of another
   * store. Returns false if the disk was already active.
   */
  async add (path: string, force: boolean): Promise<boolean> {
    let isChanged = true
    await this.#edit(async (disks) => {
      const listed = await this.#find(disks, path)
      if (listed === undefined) {
        if (disks.length >= maxDisks) throw new Error(`a store can have at most ${maxDisks} disks`)
        return [...disks, await this.#claim(resolve(path), force)]
      }
      const folder = pathOfDisk(this.#store, listed)
      // Overwrite the store ID only if the folder has packs. This keeps the empty mount point of an unmounted disk from
      // being mistaken for the disk and given the ID.
      const hasWrongId = force && await readId(folder) !== this.#id && (await namesIn(folder)).some(packIdOf)
      await (hasWrongId ? this.#claim(folder, force) : this.#packsOf(listed))
      isChanged = hasWrongId || listed.emptying === true
      return disks.map((disk) => disk === listed ? { ...disk, emptying: false } : disk)
    })
    return isChanged
  }

  async #claim (folder: string, force: boolean): Promise<ListedDisk> {
    const isFirst = await isSameFolder(folder, packsFolder(this.#store))
    if (!isFirst && `${await realPathOf(folder)}${sep}`.startsWith(await realpath(this.#store) + sep)) {
      throw new Error(`${folder} is inside the store. Name a folder on another disk`)
    }
    if (await statIfExists(dirname(folder)) === undefined) {
      throw new Error(`${dirname(folder)} does not exist. Mount the disk`)
    }
    const existing = await statIfExists(folder)
    if (existing?.isDirectory() === false) throw new Error(`${folder} is a file. Name a folder`)
    const names = await namesIn(folder)
    if (!names.every(belongsOnDisk)) {
      throw new Error(`${folder} contains other files. Name a new folder inside it`)
    }
    const found = await readId(folder)
    const isForeign = found !== this.#id && (found !== undefined || names.some(packIdOf))
    if (isForeign && !force) {
      throw new Error(`${folder} belongs to another store. --force takes it over, and that store then loses it`)
    }
    if (isForeign && await isDiskLocked(folder)) throw new Error(`another process uses ${folder}. Stop it first`)
    if (isForeign) await markAdopted(nodeFileSystem, folder)
    // If root runs the command, the new folder must still belong to the server's user.
    if (existing === undefined) await makeFolder(folder, undefined, this.#store)
    await writeId(folder, this.#id)
    return { folder: isFirst ? firstDisk : folder }
  }

  async startEmptying (path: string): Promise<void> {
    await this.#edit(async (disks) => {
      const listed = await this.#require(disks, path)
      await this.#requireUsable(pathOfDisk(this.#store, listed))
      await this.#packsOf(listed)
      return disks.map((disk) => disk === listed ? { ...disk, emptying: true } : disk)
    })
  }

  /** Returns the number of packs left on a disk. Rejects if the disk is missing, or is no longer being emptied. */
  async packsToMove (path: string): Promise<number> {
    const disk = await this.#require(await readDisks(this.#store), path)
    if (disk.emptying !== true) throw new Error(`${path} was put back into use by \`store disk add\``)
    return (await this.#packsOf(disk)).length
  }

  /**
   * Removes a disk from the list, without touching its files. Throws if the disk is not missing, unless `force` is set.
   * Returns false if the disk was already removed.
   */
  async forget (path: string, force: boolean): Promise<boolean> {
    if (await this.isFormerDisk(path)) return false
    await this.#edit(async (disks) => {
      const listed = await this.#require(disks, path)
      if (!force && (await this.#inspect(listed)).state !== 'missing') {
        throw new Error(
          `${path} is not missing. Move its content with \`store disk empty\`, or give it up with --force`
        )
      }
      return disks.filter((disk) => disk !== listed)
    })
    return true
  }

  async #find (disks: readonly ListedDisk[], path: string): Promise<ListedDisk | undefined> {
    // Compare the paths first, so that a hung disk is found without accessing it.
    const named = disks.find((disk) => pathOfDisk(this.#store, disk) === resolve(path))
    if (named !== undefined) return named
    for (const disk of disks) if (await isSameFolder(pathOfDisk(this.#store, disk), resolve(path))) return disk
    return undefined
  }

  async #require (disks: readonly ListedDisk[], path: string): Promise<ListedDisk> {
    const found = await this.#find(disks, path)
    if (found === undefined) {
      throw new Error(`${path} is not a disk of this store, or was already removed. See \`pinswarm store disk ls\``)
    }
    return found
  }

  async #edit (change: (disks: readonly ListedDisk[]) => Promise<readonly ListedDisk[]>): Promise<void> {
    await new Reserves(this.#store).withRoom(async () => {
      await whileHolding(await lockFile(`${diskListFile(this.#store)}.lock`), async () => {
        const disks = await change(await readDisks(this.#store))
        if (disks.every(({ emptying }) => emptying === true)) {
          throw new Error('no disk would be left for new content. First add one with `store disk add`')
        }
        await writeDisks(this.#store, disks)
      })
    })
  }
}
