/**
 * Syncs written files to disk in batches. All sync requests made while a batch is running are served by the next batch.
 */
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { codeOf } from '../../system/files.ts'
import { syncFolder } from '../../system/fsync-directory.ts'
import { syncFile } from './file-io.ts'

/** Number of files synced concurrently. A large thread pool keeps four threads for other work. */
const concurrency = Math.max(4, (Number(process.env['UV_THREADPOOL_SIZE']) || 0) - 4)
/** Number of waiting files at which a batch starts by itself, so that the disk works while the transfer continues. */
const earlyBatch = 64
const maxWaiting = 4096

interface SyncLoss {
  readonly error: unknown
}

/**
 * Removes or replaces a file whose sync has failed. A retry would not help: Linux drops the pending write, and reports
 * success to the next sync. `isNew` is true if this process created the file, and never synced it.
 */
export type RecoverFile = (file: string, isNew: boolean) => Promise<void>

export class FileSync {
  readonly #root: string
  readonly #recover: RecoverFile
  #files = new Set<string>()
  #folders = new Set<string>()
  readonly #newFiles = new Set<string>()
  /** Files that failed to sync and are not yet recovered, mapped to their errors. */
  readonly #failed = new Map<string, unknown>()
  #lastLoss: SyncLoss | undefined
  #reportedLoss: SyncLoss | undefined
  #running: Promise<unknown> = Promise.resolve()
  #next: Promise<void> | undefined

  /** @param root the parent of the folders that hold the files */
  constructor (root: string, recover: RecoverFile) {
    this.#root = root
    this.#recover = recover
  }

  /** The most recent sync failure. Each failed file creates a new object, so callers can compare it by identity. */
  get lastLoss (): SyncLoss | undefined {
    return this.#lastLoss
  }

  /**
   * Adds a written or reused file in `folder` to the next sync. If `maxWaiting` files are pending, waits until they are
   * synced.
   */
  async add (folder: string, file: string, { isNew = false } = {}): Promise<void> {
    if (isNew) this.#newFiles.add(file)
    this.#files.add(file)
    this.#folders.add(folder)
    const isFull = this.#files.size >= maxWaiting
    if (isFull || this.#files.size === earlyBatch && this.#next === undefined) {
      // The folders wait for `run`, because most of them will change again.
      this.#running = this.#running.then(async () => await this.#syncFiles())
    }
    if (isFull) await this.#running
  }

  /** Resolves when all previously added files are on disk. Rejects if a file failed to sync since the last call. */
  async run (): Promise<void> {
    if (this.#next === undefined) {
      this.#next = this.#running.then(async () => {
        this.#next = undefined
        await this.#syncAll()
      })
      this.#running = this.#next.catch(() => {})
    }
    await this.#next
  }

  /** Resolves when no batch is running. Never rejects. */
  async idle (): Promise<void> {
    await this.#running
  }

  /** Syncs the pending files. Requeues the files that need a retry, and returns their errors. Never rejects. */
  async #syncFiles (): Promise<readonly unknown[]> {
    const files = this.#files
    this.#files = new Set()
    const errors: unknown[] = []
    await forEachConcurrently(files, concurrency, async (file) => {
      await this.#syncOrRecover(file).then(() => this.#newFiles.delete(file), (error: unknown) => {
        this.#files.add(file)
        errors.push(error)
      })
    })
    return errors
  }

  /**
   * Syncs a file, and recovers it if the sync fails. Ignores a file that has been removed. Rejects if the file cannot
   * be opened or recovered.
   */
  async #syncOrRecover (file: string): Promise<void> {
    try {
      if (!this.#failed.has(file)) return await syncFile(file)
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return
      if ((error as NodeJS.ErrnoException).syscall !== 'fdatasync') throw error
      this.#failed.set(file, error)
    }
    await this.#recover(file, this.#newFiles.has(file))
    this.#lastLoss = { error: this.#failed.get(file) }
    this.#failed.delete(file)
  }

  async #syncAll (): Promise<void> {
    const folders = this.#folders
    this.#folders = new Set()
    try {
      const errors = await this.#syncFiles()
      if (errors.length > 0) throw errors[0]
      if (this.#lastLoss !== this.#reportedLoss) {
        this.#reportedLoss = this.#lastLoss
        throw this.#lastLoss?.error
      }
      if (folders.size > 0) await forEachConcurrently([this.#root, ...folders], concurrency, syncFolder)
    } catch (error) {
      this.#folders = new Set([...folders, ...this.#folders])
      throw error
    }
  }
}
