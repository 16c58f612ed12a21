/**
 * Raft storage in `consensus.raft.data_folder`: one LevelDB for the log, one for the pinset, and the snapshot files.
 */
import { realpath, rm } from 'node:fs/promises'
import { dirname, join, resolve, sep } from 'node:path'
import type { Logger } from '../../src/base/component.ts'
import { errorText } from '../../src/base/component.ts'
import { InvalidConfigError } from '../../src/base/errors.ts'
import { StoreError } from '../../src/base/store/errors.ts'
import { MemoryStore } from '../../src/base/store/memory.ts'
import type { Store } from '../../src/base/store/store.ts'
import type { RaftConfig } from '../../src/config/sections/raft.ts'
import type { MembershipState, RaftStorage, RaftStores } from '../../src/pinset/consensus/raft/storage.ts'
import type { Folder } from '../folder/folder.ts'
import { hasDropped, namesIn } from '../store/level-folder.ts'
import { type LevelStoreOptions, openLevelStore } from '../store/level-store.ts'
import { makeFolder } from '../system/chown.ts'
import { readIfExists, writeAtomic } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { rename } from '../system/rename.ts'
import { SnapshotFolder } from './snapshot-files.ts'

/**
 * Name of a marker file that records that the Raft log has lost writes. The marker is needed because LevelDB reports
 * such a loss only once.
 */
const lostName = 'LOST-WRITES'
/**
 * Name of the file that records the peer's Raft membership. The file is outside the data folder, so that it survives
 * the loss of that folder.
 */
const membershipName = 'raft-standing'

export class RaftFolder implements RaftStorage {
  readonly path: string
  readonly snapshots: SnapshotFolder
  readonly #folder: Folder
  readonly #config: RaftConfig
  readonly #log: Logger
  readonly #storeOptions: LevelStoreOptions

  constructor (folder: Folder, config: RaftConfig, log: Logger, storeOptions: LevelStoreOptions = {}) {
    this.path = resolve(folder.at(config.dataFolder))
    if ((resolve(folder.path) + sep).startsWith(join(this.path, sep))) {
      throw new InvalidConfigError(
        'consensus.raft.data_folder',
        'must be a dedicated folder, because it is renamed when the Raft data is backed up'
      )
    }
    this.snapshots = new SnapshotFolder(join(this.path, 'snapshots'))
    this.#folder = folder
    this.#config = config
    this.#log = log
    this.#storeOptions = storeOptions
  }

  async hasData (): Promise<boolean> {
    return (await namesIn(this.path)).length > 0
  }

  /**
   * Detects Raft data of the Go implementation: the log file `raft.db`, or snapshot folders named with three numbers
   * (Go's `state import` writes a snapshot but no log).
   */
  async hasGoData (): Promise<boolean> {
    return (await namesIn(this.path)).includes('raft.db')
      || (await namesIn(join(this.path, 'snapshots'))).some((name) => /^\d+-\d+-\d+$/.test(name))
  }

  async refuseGoData (): Promise<void> {
    if (!await this.hasGoData()) return
    throw new StoreError(
      'unavailable',
      `${this.path} contains the Raft data of a Go peer, which pinswarm cannot read. First save the pinset with Go's \`state export\`. If the other members are running, rejoin them with \`daemon --bootstrap <address of a member>\`, which backs up the old data. If the whole cluster is stopped, load the export with pinswarm's \`state import\``
    )
  }

  async open (): Promise<RaftStores> {
    await this.refuseGoData()
    await this.snapshots.prepare()
    const [logPath, pinsetPath] = [join(this.path, 'log'), join(this.path, 'pinset')]
    // A small cache is enough, because the log is read only once, at startup.
    const log = await unlessDamaged(openLevelStore(logPath, { ...this.#storeOptions, cacheSize: 1 << 20 }))
    try {
      if (log === undefined || await hasDropped(logPath)) await writeAtomic(join(this.path, lostName), '', 0o600)
      await syncFolder(this.path)
      await syncFolder(dirname(this.path))
      const hasLostWrites = (await namesIn(this.path)).includes(lostName)
      const pinset = await unlessDamaged(openLevelStore(pinsetPath, { ...this.#storeOptions, verifiesTables: true }))
        ?? await this.#replaceDamaged(pinsetPath)
      return {
        log: log ?? new MemoryStore(),
        hasLostWrites,
        pinset,
        close: async () => {
          await Promise.all([log?.close(), pinset.close()])
        }
      }
    } catch (error) {
      await log?.close()
      throw error
    }
  }

  /**
   * Renames the folder to `.old.0` and rotates older backups, as Go does. If the folder is a symlink, renames its
   * target.
   */
  async backUp (): Promise<void> {
    if (!await this.hasData()) return
    const path = await realpath(this.path)
    const old = (number: number): string => `${path}.old.${number}`
    let free = 0
    while (free < this.#config.backupsRotate - 1 && (await namesIn(old(free))).length > 0) free++
    await rm(old(free), { recursive: true, force: true })
    for (; free > 0; free--) await rename(old(free - 1), old(free))
    await rename(path, old(0)).catch((cause: unknown) => {
      const advice = 'If this folder is a mount point, set consensus.raft.data_folder to a subfolder'
      throw new StoreError('unavailable', `failed to back up ${path}: ${errorText(cause)}. ${advice}`, { cause })
    })
    await makeFolder(path, 0o700)
    await syncFolder(dirname(path))
    this.#log.info(`backed up the Raft data to ${old(0)}`)
  }

  /**
   * Calls `make` to fill a new sibling folder, then replaces the data folder with it. On failure, the data folder is
   * kept.
   */
  async replace<T> (make: (storage: RaftStorage) => Promise<T>): Promise<T> {
    const path = await realpath(this.path).catch(() => this.path)
    const staging = new RaftFolder(this.#folder, { ...this.#config, dataFolder: `${path}.new` }, this.#log)
    await rm(staging.path, { recursive: true, force: true })
    try {
      const result = await make(staging)
      // Mark the peer as a Raft voter first. Otherwise, a crash after the old folder is renamed and before the new one
      // is in place would make the peer start a new, empty cluster.
      await this.setMembership('voter')
      await this.backUp()
      await rm(path, { recursive: true, force: true })
      await rename(staging.path, path)
      await syncFolder(dirname(path))
      return result
    } finally {
      await rm(staging.path, { recursive: true, force: true })
    }
  }

  async membership (): Promise<MembershipState> {
    const text = (await readIfExists(this.#folder.at(membershipName)))?.trim() ?? 'new'
    return text === 'new' || text === 'invited' ? text : 'voter'
  }

  async setMembership (state: MembershipState): Promise<void> {
    if (await this.membership() !== state) await writeAtomic(this.#folder.at(membershipName), `${state}\n`, 0o644)
  }

  async #replaceDamaged (path: string): Promise<Store> {
    this.#log.warn(`${path} is damaged. Rebuilding the pinset from the snapshot and the log`)
    await rm(`${path}.damaged`, { recursive: true, force: true })
    await rename(path, `${path}.damaged`)
    return await openLevelStore(path, this.#storeOptions)
  }
}

const unlessDamaged = async (opening: Promise<Store>): Promise<Store | undefined> =>
  await opening.catch((error: unknown) => {
    if (error instanceof StoreError && error.reason === 'damaged') return undefined
    throw error
  })
