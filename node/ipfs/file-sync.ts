/**
 * Syncs written files to disk in batches. All sync requests made while a batch is running are served by the next batch.
 */
import { forEachConcurrently } from '../../src/async/concurrently.ts'
import { codeOf } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { syncFile } from './file-io.ts'

/** Number of files synced concurrently. A large thread pool keeps four threads for other work. */
const concurrency = Math.max(4, (Number(process.env['UV_THREADPOOL_SIZE']) || 0) - 4)
/** Number of waiting files at which a batch starts by itself, so that the disk works while the transfer continues. */
const earlyBatch = 64
const maxWaiting = 4096

export class FileSync {
  /**
   * The error of each file whose sync has failed. Such a file must be written again: Linux drops the pending write, and
   * reports success to the next sync. `add` removes an entry, and the owner removes the entry of a file that is lost.
   */
  readonly failures = new Map<string, unknown>()
  readonly #root: string
  #files = new Set<string>()
  #folders = new Set<string>()
  #running: Promise<void> = Promise.resolve()
  #next: Promise<void> | undefined

  /** @param root the parent of the folders that hold the files */
  constructor (root: string) {
    this.#root = root
  }

  /** Registers a file that was written and renamed into `folder`. Waits for a sync at `maxWaiting` files. */
  async add (folder: string, file: string): Promise<void> {
    this.failures.delete(file)
    this.#files.add(file)
    this.#folders.add(folder)
    const isFull = this.#files.size >= maxWaiting
    if (isFull || this.#files.size === earlyBatch && this.#next === undefined) {
      // The folders wait for `run`, because most of them will change again.
      this.#running = this.#running.then(async () => await this.#syncFiles())
    }
    if (isFull) await this.#running
  }

  /** Resolves when all previously added files are on disk. Rejects for as long as there are `failures`. */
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

  /** Never rejects. Ignores the files that have since been removed. */
  async #syncFiles (): Promise<void> {
    const files = this.#files
    this.#files = new Set()
    await forEachConcurrently(files, concurrency, async (file) => {
      await syncFile(file).catch((error: unknown) => {
        if (codeOf(error) !== 'ENOENT') this.failures.set(file, error)
      })
    })
  }

  async #syncAll (): Promise<void> {
    const folders = this.#folders
    this.#folders = new Set()
    try {
      await this.#syncFiles()
      if (this.failures.size > 0) throw this.failures.values().next().value
      if (folders.size > 0) await forEachConcurrently([this.#root, ...folders], concurrency, syncFolder)
    } catch (error) {
      this.#folders = new Set([...folders, ...this.#folders])
      throw error
    }
  }
}
