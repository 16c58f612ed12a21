/** Errors for a full store on a server. Their messages include a remedy, such as the command that raises the limit. */
import { formatBytes } from '../../../base/encoding/format-number.ts'
import type { RepoStat } from '../../../model/blocks/connector.ts'
import { StorageFullError } from '../../../model/blocks/errors.ts'
import { freeSpaceOf } from '../disk-space.ts'

const limitRemedy = 'Remove files, or run `pinswarm settings set storage-limit=SIZE` on that machine'
export const diskRemedy = 'Remove files, or free space on its disk'

export class LimitReachedError extends StorageFullError {
  constructor (used: bigint, limit: bigint) {
    super(used, limit)
    this.message += `. ${limitRemedy}`
  }
}

/** A pin was not fetched, because its missing blocks exceed the free space. Sizes are in bytes. */
export class PinTooLargeError extends StorageFullError {
  readonly needed: number
  readonly free: number

  constructor (needed: number, stat: RepoStat, limit: bigint) {
    super(stat.repoSize, stat.storageMax)
    this.needed = needed
    this.free = Number(freeSpaceOf(stat))
    const cause = needed > this.free
      ? `this file needs at least ${needed} bytes, and ${this.free} are free`
      : 'the disk rejected the last attempts to store this file'
    const isLimit = needed > this.free && stat.storageMax === limit
    this.message = `the IPFS store is full: ${cause}. ${isLimit ? limitRemedy : diskRemedy}`
  }
}

/** Returns the text of the `unclaimed` alert for `bytes` of unclaimed content, or undefined if `bytes` is 0. */
export const unclaimedProblem = (machine: string, bytes: number): string | undefined =>
  bytes === 0
    ? undefined
    : `${machine} has ${
      formatBytes(bytes)
    } of unclaimed content. A disk is newer than the pin database, as after a restore. The content is never `
      + 'deleted automatically. On that machine, list it with "pinswarm ipfs unclaimed", pin what you need, and delete '
      + 'the rest with "pinswarm ipfs gc --local --unclaimed"'

const noted = new WeakSet<Error>()

/**
 * Appends a note to an error's message, unless it already has one. The writes of one batch share the same error object,
 * so the note would otherwise be repeated.
 */
export function addNote (error: StorageFullError, note: string): void {
  if (!noted.has(error)) error.message += `. Note: ${note}`
  noted.add(error)
}
