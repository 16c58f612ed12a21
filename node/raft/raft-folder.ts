/**
 * Raft storage in `consensus.raft.data_folder`: one LevelDB for the log, one for the pinset, and the snapshot files.
 */
import { realpath, rename, rm } from 'node:fs/promises'
import { dirname, join, resolve, sep } from 'node:path'
import type { Logger } from '../../src/component.ts'
import { errorText } from '../../src/component.ts'
import type { RaftConfig } from '../../src/config/sections/raft.ts'
import type { RaftStorage, RaftStores, Standing } from '../../src/consensus/raft/storage.ts'
import { InvalidConfigError } from '../../src/errors.ts'
import { StoreError } from '../../src/store/errors.ts'
import { MemoryStore } from '../../src/store/memory.ts'
import type { Store } from '../../src/store/store.ts'
import type { Folder } from '../folder/folder.ts'
import { hasDropped, namesIn } from '../store/level-folder.ts'
import { openLevelStore } from '../store/level-store.ts'
import { makeFolder } from '../system/chown.ts'
import { readIfExists, writeAtomic } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { SnapshotFolder } from './snapshot-files.ts'

/**
 * Name of the file that records that the log has lost writes. It is needed because LevelDB reports such a loss only
 * once.
 */
const lostName = 'LOST-WRITES'
/** File with the membership state. Stored outside the data folder, so that it survives the loss of that folder. */
const standingName = 'raft-standing'

export class RaftFolder implements RaftStorage {
  readonly path: string
  readonly snapshots: SnapshotFolder
  readonly #folder: Folder
  readonly #config: RaftConfig
  readonly #log: Logger

  constructor (folder: Folder, config: RaftConfig, log: Logger) {
    this.path = resolve(folder.at(config.dataFolder))
    if ((resolve(folder.path) + sep).startsWith(join(this.path, sep))) {
      throw new InvalidConfigError('consensus.raft.data_folder', 'must be a folder of its own, since backups rename it')
    }
    this.snapshots = new SnapshotFolder(join(this.path, 'snapshots'))
    this.#folder = folder
    this.#config = config
    this.#log = log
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
      `${this.path} holds the Raft data of a Go peer, which this program cannot read. Save its pins first with \`state export\` of the Go program. While the other members run, \`daemon --bootstrap <address of a member>\` sets it aside and joins anew. To move a stopped cluster, use \`state export\` of the Go program and \`state import\` of this one`
    )
  }

  async open (): Promise<RaftStores> {
    await this.refuseGoData()
    await this.snapshots.prepare()
    const [logPath, pinsetPath] = [join(this.path, 'log'), join(this.path, 'pinset')]
    // A small cache is enough, because the log is read only once, at startup.
    const log = await unlessDamaged(openLevelStore(logPath, { cacheSize: 1 << 20 }))
    try {
      if (log === undefined || await hasDropped(logPath)) await writeAtomic(join(this.path, lostName), '', 0o600)
      await syncFolder(this.path)
      await syncFolder(dirname(this.path))
      const hasLostWrites = (await namesIn(this.path)).includes(lostName)
      const pinset = await unlessDamaged(openLevelStore(pinsetPath)) ?? await this.#replaceDamaged(pinsetPath)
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
      const advice = 'If it is a mount point, name a folder below it in consensus.raft.data_folder'
      throw new StoreError('unavailable', `${path} cannot be set aside: ${errorText(cause)}. ${advice}`, { cause })
    })
    await makeFolder(path, 0o700)
    await syncFolder(dirname(path))
    this.#log.info(`the Raft data is kept as ${old(0)}`)
  }

  /**
   * Calls `make` to fill a new sibling folder, then replaces the data folder with it. On failure, the data folder is
   * kept.
   */
  async replace<T> (make: (storage: RaftStorage) => Promise<T>): Promise<T> {
    const path = await realpath(this.path).catch(() => this.path)
    const aside = new RaftFolder(this.#folder, { ...this.#config, dataFolder: `${path}.new` }, this.#log)
    await rm(aside.path, { recursive: true, force: true })
    try {
      const result = await make(aside)
      // Mark the peer as a voter first, so that it does not found an empty cluster if it crashes between the two
      // renames.
      await this.setStanding('voter')
      await this.backUp()
      await rm(path, { recursive: true, force: true })
      await rename(aside.path, path)
      await syncFolder(dirname(path))
      return result
    } finally {
      await rm(aside.path, { recursive: true, force: true })
    }
  }

  async standing (): Promise<Standing> {
    const text = (await readIfExists(this.#folder.at(standingName)))?.trim() ?? 'new'
    return text === 'new' || text === 'invited' ? text : 'voter'
  }

  async setStanding (standing: Standing): Promise<void> {
    if (await this.standing() !== standing) await writeAtomic(this.#folder.at(standingName), `${standing}\n`, 0o644)
  }

  async #replaceDamaged (path: string): Promise<Store> {
    this.#log.warn(`${path} is damaged: the pinset is made anew from the snapshot and the log`)
    await rm(`${path}.damaged`, { recursive: true, force: true })
    await rename(path, `${path}.damaged`)
    return await openLevelStore(path)
  }
}

const unlessDamaged = async (opening: Promise<Store>): Promise<Store | undefined> =>
  await opening.catch((error: unknown) => {
    if (error instanceof StoreError && error.reason === 'damaged') return undefined
    throw error
  })
