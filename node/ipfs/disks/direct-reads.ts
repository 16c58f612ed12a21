/**
 * Notices a dead disk that is still mounted. The page cache can answer all reads of an idle store, including those of the
 * scrub, so only a read that bypasses the cache shows that the disk works.
 */
import { constants, open } from 'node:fs/promises'
import { codeOf } from '../../system/files.ts'

/** The length of a direct read, which must be a multiple of the disk's sector size. */
const length = 4096
/** The time in ms for which a successful read is valid. The first leaves time to report a failure within an hour. */
const [usualInterval, sleepingInterval] = [55 * 60_000, 86_400_000]

/** Reads the beginning of a file from its disk. Does nothing if the system does not support direct I/O for that file. */
async function readDirectly (path: string): Promise<void> {
  if (process.platform !== 'linux') return
  // Direct I/O needs aligned memory, and V8 allocates whole pages for a resizable buffer.
  const buffer = new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }))
  try {
    await using file = await open(path, constants.O_RDONLY | constants.O_DIRECT)
    await file.read(buffer, 0, length, 0)
  } catch (error) {
    if (codeOf(error) !== 'EINVAL') throw error
  }
}

export class DirectReads {
  /** The time of the last successful read of each file. */
  readonly #readAt = new Map<string, number>()
  readonly #interval: number

  /** With `letsDisksSleep`, a disk is read only once a day, so that it can stay spun down. */
  constructor (letsDisksSleep = false) {
    this.#interval = letsDisksSleep ? sleepingInterval : usualInterval
  }

  /** Rejects if a file cannot be read from its disk. Does nothing while an earlier read is still valid. */
  async check (path: string): Promise<void> {
    if (performance.now() - (this.#readAt.get(path) ?? -Infinity) < this.#interval) return
    await readDirectly(path)
    this.#readAt.set(path, performance.now())
  }

  /** Makes the next check of each file read from the disk. */
  expire (): void {
    this.#readAt.clear()
  }
}
