/** Frees space for a peer's databases on a full disk, by deleting the reserve files that the pack store keeps there. */
import { rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Config } from '../../../src/config/config.ts'
import type { HeliaConfig } from '../../../src/config/sections/helia.ts'
import type { Folder } from '../../folder/folder.ts'
import { isDiskFull } from '../disk-full.ts'
import { reserveName } from '../packs/disk.ts'
import type { PackBlocks } from '../packs/pack-blocks.ts'
import { pathOfDisk, readDisks } from './disk-list.ts'
import { indexFolder, recordsFolder } from './layout.ts'

const deviceOf = async (folder: string): Promise<number> => await stat(folder).then(({ dev }) => dev, () => NaN)

export class Reserves {
  readonly databaseFolders: readonly string[]
  /**
   * The pack store, while it is open. The reserves are then deleted through it, because it would otherwise fill the
   * freed space with new blocks.
   */
  blocks: Pick<PackBlocks, 'releaseReserves'> | undefined
  readonly #store: string

  /** `otherDatabases` are the folders of the databases outside the store. */
  constructor (store: string, otherDatabases: readonly string[] = []) {
    this.#store = store
    this.databaseFolders = [recordsFolder(store, 'packs'), indexFolder(store), ...otherDatabases]
  }

  /** Deletes the reserve files on the disks that hold a database. Never rejects. */
  readonly release = async (): Promise<void> => {
    if (this.blocks !== undefined) return await this.blocks.releaseReserves()
    const disks = (await readDisks(this.#store).catch(() => [])).map((disk) => pathOfDisk(this.#store, disk))
    const devices = await Promise.all(this.databaseFolders.map(deviceOf))
    for (const folder of [...disks, ...this.databaseFolders]) {
      if (devices.includes(await deviceOf(folder))) await rm(join(folder, reserveName)).catch(() => {})
    }
  }

  /** Runs `write`. If the disk is full, deletes the reserves and runs it again. */
  async withRoom<T> (write: () => Promise<T>): Promise<T> {
    try {
      return await write()
    } catch (error) {
      if (!isDiskFull(error) && !(error instanceof Error && isDiskFull(error.cause))) throw error
      await this.release()
      return await write()
    }
  }
}

/** Returns the reserves for all databases of a peer. */
export const peerReserves = (
  folder: Folder,
  { datastore, consensus: { raft } }: Config,
  helia: HeliaConfig
): Reserves =>
  new Reserves(
    folder.at(helia.folder),
    [datastore.leveldb.folder, ...raft === undefined ? [] : [raft.dataFolder]].map((name) => folder.at(name))
  )
