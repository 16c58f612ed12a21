/** The locks of the disks that one open store uses. */
import { within } from '../../../src/base/async/signals.ts'
import { type Logger, systemClock } from '../../../src/base/component.ts'
import { quoted } from '../../system/shell.ts'
import { DiskLock } from '../disks/lock.ts'
import { storeCommand } from './layout.ts'
import { WrongDiskError } from './store-id.ts'

/** The maximum time in ms to wait for the release of a lock, because its disk may hang. */
const releaseTimeout = 5000

export const lockedDisk = (peer: string, folder: string): WrongDiskError =>
  new WrongDiskError(
    `another process uses ${folder}, such as a copy of this server. Stop one of them. If this server is the copy and has `
      + `other disks, you can run \`${storeCommand(peer)} disk forget ${quoted(folder)}\``
  )

export class DiskLocks {
  readonly #peer: string
  readonly #log: Logger
  readonly #locks = new Map<string, DiskLock>()
  #isClosed = false

  constructor (peer: string, log: Logger) {
    this.#peer = peer
    this.#log = log
  }

  /**
   * Runs `check` on a disk. If it passes, takes the disk's lock, and holds it until a later check throws
   * WrongDiskError. Throws WrongDiskError if another process holds the lock.
   */
  async check (folder: string, check: () => Promise<void>): Promise<void> {
    const lock = this.#locks.getOrInsertComputed(folder, () => this.#createLock(folder))
    await check().catch(async (error: unknown) => {
      if (error instanceof WrongDiskError) await lock.release()
      throw error
    })
    // Do not take the lock if the store was closed, or the disk was removed, while the check was running.
    if (this.#isClosed || this.#locks.get(folder) !== lock) throw new Error(`${folder} is no longer used`)
    if (!await lock.hold()) throw lockedDisk(this.#peer, folder)
  }

  #createLock (folder: string): DiskLock {
    let hasWarned = false
    return new DiskLock(folder, ({ detail }) => {
      if (hasWarned) return
      hasWarned = true
      this.#log.warn(
        '%s is used without a lock, because its file system cannot lock files (%s). Make sure that no copy of this '
          + 'server uses the disk, or enable file locks. NFS needs its lock daemon for them',
        folder,
        detail
      )
    })
  }

  /** Releases the locks of all folders except `folders`. Never rejects. */
  async keep (folders: readonly string[]): Promise<void> {
    await Promise.all([...this.#locks].map(async ([folder, lock]) => {
      if (folders.includes(folder)) return
      this.#locks.delete(folder)
      await within(systemClock, releaseTimeout, {}, async () => await lock.release()).catch(() => {})
    }))
  }

  async close (): Promise<void> {
    this.#isClosed = true
    await this.keep([])
  }
}
