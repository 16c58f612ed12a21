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
  readonly #root: string
  #files = new Set<string>()
  #folders = new Set<string>()
  #running: Promise<void> = Promise.resolve()
  #next: Promise<void> | undefined
  /** The error of an early batch, for the next `run`. Linux reports a failed write to only one sync. */
  #failure: { readonly error: unknown } | undefined

  /** @param root the parent of the folders that hold the files */
  constructor (root: string) {
    this.#root = root
  }

  /** Registers a file that was written and renamed into `folder`. Waits for a sync at `maxWaiting` files. */
  async add (folder: string, file: string): Promise<void> {
    this.#files.add(file)
    this.#folders.add(folder)
    if (this.#files.size >= maxWaiting) await this.run()
    else if (this.#files.size === earlyBatch && this.#next === undefined) this.#startEarly()
  }

  /** Resolves when all previously added files are on disk. */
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

  /** Syncs only the files. Their folders wait for `run`, because most of them will change again. */
  #startEarly (): void {
    this.#running = this.#running.then(async () => await this.#syncFiles()).catch((error: unknown) => {
      this.#failure = { error }
    })
  }

  async #syncFiles (): Promise<void> {
    const files = this.#files
    this.#files = new Set()
    try {
      await forEachConcurrently(files, concurrency, syncIfPresent)
    } catch (error) {
      // Keep the files for the next attempt.
      this.#files = new Set([...files, ...this.#files])
      throw error
    }
  }

  async #syncAll (): Promise<void> {
    const [folders, failure] = [this.#folders, this.#failure]
    this.#failure = undefined
    if (failure !== undefined) throw failure.error
    if (folders.size === 0) return
    this.#folders = new Set()
    try {
      await this.#syncFiles()
      await forEachConcurrently([this.#root, ...folders], concurrency, syncFolder)
    } catch (error) {
      this.#folders = new Set([...folders, ...this.#folders])
      throw error
    }
  }
}

/** Syncs a file's data to disk. Ignores a file that has since been removed. */
async function syncIfPresent (file: string): Promise<void> {
  try {
    await syncFile(file)
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
  }
}
