/**
 * Gives a disk one owner. The lock is that of an empty LevelDB, because Node.js has no file locks of its own. The
 * operating system releases it when the process ends, and it also works between containers.
 */
import { ClassicLevel } from 'classic-level'
import { mkdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { StoreError } from '../../../src/base/store/errors.ts'
import { openError } from '../../store/level-errors.ts'
import { namesIn } from '../../store/level-folder.ts'
import { chownToFolder } from '../../system/chown.ts'
import { codeOf } from '../../system/files.ts'

const folderName = '.lock'
const fileName = 'LOCK'
/** The time in ms between the attempts to lock a disk that is full or read-only. */
const retryInterval = 10_000

const identityOf = async (path: string): Promise<string | undefined> =>
  await stat(path, { bigint: true }).then(({ dev, ino }) => `${dev} ${ino}`, () => undefined)

export class DiskLock {
  readonly #disk: string
  readonly #folder: string
  readonly #mutex = new Mutex()
  #held: { readonly database: ClassicLevel, readonly file: string | undefined } | undefined
  #retryAt = -Infinity

  constructor (disk: string) {
    this.#disk = disk
    this.#folder = join(disk, folderName)
  }

  /**
   * Takes or keeps the lock, and returns false if another process has it. A disk on which the lock cannot be written is
   * used without it, so that it can still be read, and a full one can be compacted.
   */
  async hold (): Promise<boolean> {
    return await this.#mutex.run(async () => {
      if (performance.now() < this.#retryAt) return true
      // The disk may have been mounted again, or restored from a copy.
      if (this.#held?.file === await identityOf(join(this.#folder, fileName)) && this.#held !== undefined) return true
      await this.#close()
      try {
        await this.#open().catch(async (error: unknown) => {
          if (isLocked(error)) throw error
          // The other files have no content, and may be damaged.
          for (const name of await namesIn(this.#folder)) if (name !== fileName) await rm(join(this.#folder, name))
          await this.#open()
        })
      } catch (error) {
        if (isLocked(error)) return false
        this.#retryAt = performance.now() + retryInterval
      }
      return true
    })
  }

  /** Never rejects. */
  async release (): Promise<void> {
    await this.#mutex.run(async () => await this.#close())
  }

  async #open (): Promise<void> {
    // LevelDB would also create a disk's folder that is missing.
    await mkdir(this.#folder).catch((error: unknown) => {
      if (codeOf(error) !== 'EEXIST') throw error
    })
    await chownToFolder(this.#disk, [folderName])
    const database = new ClassicLevel(this.#folder)
    await database.open().catch((error: unknown) => {
      throw openError(this.#folder, error)
    })
    this.#held = { database, file: await identityOf(join(this.#folder, fileName)) }
    await chownToFolder(this.#folder, await namesIn(this.#folder).catch(() => []))
  }

  async #close (): Promise<void> {
    await this.#held?.database.close().catch(() => {})
    this.#held = undefined
    this.#retryAt = -Infinity
  }
}

const isLocked = (error: unknown): boolean => error instanceof StoreError && error.reason === 'locked'

/** Returns true if a process has the lock of a disk. */
export async function isDiskLocked (disk: string): Promise<boolean> {
  if (await identityOf(join(disk, folderName, fileName)) === undefined) return false
  const lock = new DiskLock(disk)
  const isFree = await lock.hold()
  await lock.release()
  return !isFree
}

/** Deletes the lock of a disk that the store no longer uses. */
export const removeLock = async (disk: string): Promise<void> =>
  await rm(join(disk, folderName), { recursive: true, force: true })
