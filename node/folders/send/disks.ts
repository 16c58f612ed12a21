/** The disks that the first walk of a source has found. */
import type { BigIntStats } from 'node:fs'
import { parentOf } from '../../../src/content/ipfs/dag/path-below.ts'
import { UsageError } from '../../system/usage-error.ts'
import type { Found } from '../disk/files.ts'
import { statsOf } from '../disk/inspect.ts'
import { lacksChangeTime } from '../record/file-cache.ts'

export class Disks {
  /** The device of each folder, by its relative path. */
  readonly #devices = new Map<string, bigint | undefined>()
  /** The top folder, and each folder that is on another device than its parent, by their full paths. */
  readonly #tops = new Map<string, BigIntStats>()
  /** For each device, the full path of a file, unless one of its files has a change time. */
  readonly #withoutChangeTimes = new Map<bigint, string | undefined>()

  add ({ path, relative, kind }: Found, given: BigIntStats | undefined): void {
    const stats = kind === 'directory' ? statsOf(path) : given
    if (stats === undefined) return
    if (kind === 'directory') {
      if (stats.dev !== this.#devices.get(parentOf(relative))) this.#tops.set(path, stats)
      this.#devices.set(relative, stats.dev)
    } else if (!lacksChangeTime(stats)) this.#withoutChangeTimes.set(stats.dev, undefined)
    else this.#withoutChangeTimes.getOrInsert(stats.dev, path)
  }

  /** The full path of a file on a disk that has no change times, if there is one. */
  get fileWithoutChangeTime (): string | undefined {
    return this.#withoutChangeTimes.values().find((path) => path !== undefined)
  }

  /** Throws if the source or a disk inside it has vanished, because its files would count as deleted. */
  requirePresent (): void {
    for (const [path, { dev, ino, birthtimeNs }] of this.#tops) {
      const now = statsOf(path)
      // Some file systems renumber their inodes, and some report the change time as the time of birth.
      if (now?.dev === dev && (now.ino === ino || now.birthtimeNs === birthtimeNs)) continue
      throw new UsageError(
        `${path.toWellFormed()} was removed, replaced or unmounted while it was read, so nothing was stored. Mount its disk, and try again`
      )
    }
  }
}
