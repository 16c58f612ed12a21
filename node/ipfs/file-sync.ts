/**
 * Syncs written files to disk in batches. All sync requests made while a batch is running are served by the next batch.
 */
import { forEachConcurrently } from '../../src/async/concurrently.ts'
import { codeOf } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { syncFile } from './file-io.ts'

/** Number of files synced concurrently. Node's thread pool is small, so more would only block other work. */
const concurrency = 4

export class FileSync {
  readonly #root: string
  #files = new Map<string, string>()
  #running: Promise<void> = Promise.resolve()
  #next: Promise<void> | undefined

  /** @param root the parent of the folders that hold the files */
  constructor (root: string) {
    this.#root = root
  }

  /** Number of files waiting to be synced. */
  get size (): number {
    return this.#files.size
  }

  /** Registers a file that was written and renamed into `folder`. */
  add (folder: string, file: string): void {
    this.#files.set(file, folder)
  }

  /** Resolves when all previously added files are on disk. */
  async run (): Promise<void> {
    this.#next ??= this.#running.catch(() => {}).then(async () => {
      this.#next = undefined
      this.#running = this.#round()
      await this.#running
    })
    await this.#next
  }

  async #round (): Promise<void> {
    const files = this.#files
    if (files.size === 0) return
    this.#files = new Map()
    try {
      await forEachConcurrently(files.keys(), concurrency, syncIfPresent)
      await forEachConcurrently([this.#root, ...new Set(files.values())], concurrency, syncFolder)
    } catch (error) {
      // Keep the files for the next attempt.
      this.#files = new Map([...files, ...this.#files])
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
