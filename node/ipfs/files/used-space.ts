/**
 * Tracks the bytes that the embedded store uses. A graceful shutdown saves the exact size. After a crash, the size is
 * recounted in the background, which can take hours. A large store meanwhile works with an estimate that it saved while
 * it was running.
 */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { Logger } from '../../../src/base/component.ts'
import { errorText } from '../../../src/base/component.ts'
import { readIfExists, writeAtomic } from '../../system/files.ts'
import { syncFolder } from '../../system/fsync-directory.ts'

/** Holds the exact size. Exists only while the store is closed. */
export const sizeFile = 'size'
/** Holds a recent size. Exists only while a large store is open, and after a crash. */
export const estimateFile = 'size-estimate'
/** The change in bytes after which the estimate is saved again. */
const estimateStep = 128n << 20n
/** A store of fewer bytes saves no estimate, because it is recounted quickly. */
const minEstimate = 1n << 30n
/** Delay in ms before a folder that changed during its count is counted again. */
const retryDelay = 50

/** Measures the stored blocks. */
export interface StoredBytes {
  /** Returns the bytes that are stored outside the folders at the time of the call. */
  readonly outsideFolders: (signal: AbortSignal) => Promise<number>
  readonly folders: () => Promise<readonly string[]>
  readonly inFolder: (folder: string, signal: AbortSignal) => Promise<number>
}

/** The activity in a folder since the store was opened. */
interface Activity {
  /** Net change in bytes. */
  growth: number
  started: number
  finished: number
}

async function readSize (path: string): Promise<bigint | undefined> {
  const text = await readIfExists(path).catch(() => undefined) ?? ''
  return /^\d{1,19}$/.test(text) ? BigInt(text) : undefined
}

/** Makes a closed store recount its size when it is next opened. */
export async function forgetSize (root: string): Promise<void> {
  await rm(join(root, sizeFile), { force: true })
}

export class UsedSpace {
  readonly #root: string
  readonly #log: Logger
  readonly #activity = new Map<string, Activity>()
  readonly #tasks: TaskGroup
  #accuracy: 'exact' | 'estimated' | 'unknown' = 'unknown'
  /** The size when the store was opened. `#accuracy` refers to this value. */
  #initial = 0n
  #growth = 0n
  #savedEstimate = 0n
  #saving = Promise.resolve()

  constructor (root: string, log: Logger) {
    this.#root = root
    this.#log = log
    this.#tasks = new TaskGroup({ log })
  }

  /** Loads the saved size. Starts the recount if the store was not closed gracefully. */
  async open (stored: StoredBytes): Promise<void> {
    const exact = await readSize(join(this.#root, sizeFile))
    const saved = exact ?? await readSize(join(this.#root, estimateFile))
    if (saved !== undefined) {
      this.#accuracy = exact === undefined ? 'estimated' : 'exact'
      this.#initial = this.#savedEstimate = saved
    }
    if (exact !== undefined) await this.#saveEstimate()
    await rm(join(this.#root, sizeFile), { force: true })
    // The outdated size must not reappear after a power loss.
    if (exact !== undefined) return await syncFolder(this.#root)
    this.#tasks.spawn('counting the stored blocks', async () => await this.#count(stored))
  }

  get bytes (): bigint {
    const bytes = this.#initial + this.#growth
    return bytes < 0n ? 0n : bytes
  }

  /** The bytes by which `bytes` may be too low. The estimate lags by up to one step, and by the time to save it. */
  get uncertainty (): bigint {
    return this.#accuracy === 'estimated' ? 2n * estimateStep : 0n
  }

  /** Resolves when `bytes` is usable. That takes until the end of the recount if there is no estimate. */
  async known (): Promise<void> {
    if (this.#accuracy === 'unknown') await this.#tasks.idle()
  }

  /** Records growth, or shrinkage if `bytes` is negative. Use `change` for the files in folders. */
  add (bytes: number): void {
    this.#growth += BigInt(bytes)
    const drift = this.bytes - this.#savedEstimate
    if (this.#accuracy !== 'unknown' && (drift >= estimateStep || drift <= -estimateStep)) void this.#saveEstimate()
  }

  /** Runs `work`, which either changes the size of a folder by `bytes`, or fails and changes nothing. */
  async change (folder: string, bytes: number, work: () => Promise<void>): Promise<void> {
    const activity = this.#activityIn(folder)
    activity.started++
    // Add growth beforehand and shrinkage afterwards, so that concurrent writes cannot exceed the storage limit.
    const reserved = Math.max(bytes, 0)
    this.add(reserved)
    try {
      await work()
      activity.growth += bytes
      this.add(bytes - reserved)
    } catch (error) {
      this.add(-reserved)
      throw error
    } finally {
      activity.finished++
    }
  }

  /**
   * Stops the recount, awaits `pending`, and saves the size. `pending` must resolve once all running changes to the
   * store have finished. It resolves to false if the disk is gone, in which case nothing is saved.
   */
  async close (pending: () => Promise<unknown>): Promise<void> {
    await this.#tasks.stop()
    if (await pending() === false) return
    if (this.#accuracy === 'estimated') await this.#saveEstimate()
    if (this.#accuracy !== 'exact') return
    await this.#saving
    await writeAtomic(join(this.#root, sizeFile), String(this.bytes), 0o666)
    await rm(join(this.#root, estimateFile), { force: true })
  }

  #activityIn (folder: string): Activity {
    let activity = this.#activity.get(folder)
    if (activity === undefined) this.#activity.set(folder, activity = { growth: 0, started: 0, finished: 0 })
    return activity
  }

  /** Never rejects, because the store must also work on a full disk. */
  async #saveEstimate (): Promise<void> {
    const path = join(this.#root, estimateFile)
    const bytes = this.#savedEstimate = this.bytes
    this.#saving = this.#saving.then(async () => {
      await (bytes < minEstimate ? rm(path, { force: true }) : writeAtomic(path, String(bytes), 0o666))
    }).catch((error: unknown) => {
      this.#log.warn('failed to save the size of the store: %s', errorText(error))
    })
    await this.#saving
  }

  /** Determines the size that the store had when it was opened, while blocks are written and deleted. */
  async #count (stored: StoredBytes): Promise<void> {
    const { signal } = this.#tasks
    let initial = BigInt(await stored.outsideFolders(signal))
    for (const folder of await stored.folders()) initial += BigInt(await this.#initialBytes(stored, folder, signal))
    signal.throwIfAborted()
    if (this.#accuracy === 'estimated') this.#log.info('recounted the stored blocks: %s bytes', initial + this.#growth)
    this.#initial = initial
    this.#accuracy = 'exact'
    void this.#saveEstimate()
  }

  /** Counts a folder until no change overlaps the count, and subtracts the changes since the store was opened. */
  async #initialBytes (stored: StoredBytes, folder: string, signal: AbortSignal): Promise<number> {
    const activity = this.#activityIn(folder)
    for (;;) {
      signal.throwIfAborted()
      const { finished } = activity
      const bytes = await stored.inFolder(folder, signal)
      if (activity.started === finished) return bytes - activity.growth
      await sleep(retryDelay)
    }
  }
}
