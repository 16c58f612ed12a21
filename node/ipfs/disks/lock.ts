/**
 * Ensures that only one process uses a disk. It opens an empty LevelDB database for its file lock, because Node.js has
 * no file locks of its own. The operating system releases the lock when the process ends, and the lock also works
 * between containers.
 */
import { ClassicLevel } from 'classic-level'
import { mkdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { StoreError } from '../../../src/base/store/errors.ts'
import { diagnose } from '../../store/level-diagnosis.ts'
import { NoFileLocksError, openError } from '../../store/level-errors.ts'
import { namesIn } from '../../store/level-folder.ts'
import { chownToFolder } from '../../system/chown.ts'
import { codeOf } from '../../system/files.ts'

const folderName = '.lock'
const fileName = 'LOCK'
/** The time in ms between the attempts to lock a disk that is full, read-only or without file locks. */
const retryInterval = 10_000

const identityOf = async (path: string): Promise<string | undefined> =>
  await stat(path, { bigint: true }).then(({ dev, ino }) => `${dev} ${ino}`, () => undefined)

export class DiskLock {
  readonly #disk: string
  readonly #folder: string
  readonly #mutex = new Mutex()
  #held: { readonly database: ClassicLevel, readonly file: string | undefined } | undefined
  readonly #onNoFileLocks: ((error: NoFileLocksError) => void) | undefined
  #retryAt = -Infinity

  /** `onNoFileLocks` is called after each attempt that fails because the file system cannot lock files. */
  constructor (disk: string, onNoFileLocks?: (error: NoFileLocksError) => void) {
    this.#onNoFileLocks = onNoFileLocks
    this.#disk = disk
    this.#folder = join(disk, folderName)
  }

  /**
   * Acquires or keeps the lock, and returns false if another process holds it. If the lock cannot be written, returns
   * true without locking, so that a read-only or full disk can still be read, and a full one can be compacted. The
   * same applies to a file system without file locks.
   */
  async hold (): Promise<boolean> {
    return await this.#mutex.run(async () => {
      if (performance.now() < this.#retryAt) return true
      // Keep the current lock only if `LOCK` is still the same file. The disk may have been remounted, or restored from
      // a copy.
      if (this.#held?.file === await identityOf(join(this.#folder, fileName)) && this.#held !== undefined) return true
      await this.#close()
      try {
        await this.#open().catch(async (error: unknown) => {
          if (isLocked(error) || error instanceof NoFileLocksError) throw error
          // Delete all files except `LOCK`, and retry. They hold no data, and may be damaged.
          for (const name of await namesIn(this.#folder)) if (name !== fileName) await rm(join(this.#folder, name))
          await this.#open()
        })
      } catch (error) {
        if (isLocked(error)) return false
        if (error instanceof NoFileLocksError) this.#onNoFileLocks?.(error)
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
    // Create the lock folder here, without its parents, so that a missing disk folder causes an error. LevelDB would
    // create the missing disk folder instead.
    await mkdir(this.#folder).catch((error: unknown) => {
      if (codeOf(error) !== 'EEXIST') throw error
    })
    await chownToFolder(this.#disk, [folderName])
    const database = new ClassicLevel(this.#folder)
    await database.open().catch(async (error: unknown) => {
      throw openError(this.#folder, await diagnose(this.#folder, error))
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
