/** Syncs written files to the disk, many at once. Calls that come while one round runs share the next one. */
import { open } from 'node:fs/promises'
import { forEachConcurrently } from '../../src/async/concurrently.ts'
import { codeOf } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'

/** Files synced at once. Node has few threads for this, and more would only block other work. */
const together = 4

export class FileSync {
  readonly #root: string
  #files = new Map<string, string>()
  #running: Promise<void> = Promise.resolve()
  #next: Promise<void> | undefined

  /** @param root the folder that folders are made in */
  constructor (root: string) {
    this.#root = root
  }

  /** Files that were added and are not synced. */
  get size (): number {
    return this.#files.size
  }

  /** A file that was written and given its name in `folder`. */
  add (folder: string, file: string): void {
    this.#files.set(file, folder)
  }

  /** What was added before is on the disk when it resolves. */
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
      await forEachConcurrently(files.keys(), together, syncFile)
      await forEachConcurrently([this.#root, ...new Set(files.values())], together, syncFolder)
    } catch (error) {
      // They are still to be synced.
      this.#files = new Map([...files, ...this.#files])
      throw error
    }
  }
}

/** What was removed meanwhile needs nothing. */
async function syncFile (file: string): Promise<void> {
  try {
    const handle = await open(file, 'r+')
    try {
      await handle.datasync()
    } finally {
      await handle.close()
    }
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
  }
}
