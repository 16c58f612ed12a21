/** Names the temporary entries of downloads, and recognizes those that an interrupted download has left behind. */
import { createHash, randomUUID } from 'node:crypto'
import { lstatSync, readdirSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { codeOf } from '../../system/files.ts'

const uniquePart = (): string => `${process.pid}-${randomUUID().slice(-12)}.partial`
const entryPrefix = '.pinswarm-'

/** Returns a temporary name in a folder. An entry gets its final name only when it is complete. */
export const partialPathIn = (folder: string): string => join(folder, entryPrefix + uniquePart())

const downloadPrefix = (path: string, origin: string): string =>
  `download-${createHash('sha256').update(`${basename(path)}/${origin}`).digest('hex').slice(0, 8)}-`

/** Returns the temporary name for a whole download to `path`. `origin` identifies the content across its versions. */
export const partialDownloadOf = (path: string, origin: string): string =>
  join(dirname(path), downloadPrefix(path, origin) + uniquePart())

/** Matches both kinds of temporary names, and captures the process ID. */
const temporaryName = /^(?:\.pinswarm|download-[\da-f]{8})-([1-9]\d{0,8})-[\da-f]{12}\.partial$/

/** Returns true for the temporary name of an entry or of a whole download, even if that is still running. */
export const isTemporary = (name: string): boolean => temporaryName.test(name)

/** Returns true if a name is a temporary one with this prefix, and no other running process has created it. */
export function isAbandoned (name: string, prefix = entryPrefix): boolean {
  const [, pid] = name.startsWith(prefix) ? temporaryName.exec(name) ?? [] : []
  if (pid === undefined) return false
  try {
    process.kill(Number(pid), 0)
    // In a container, every run can have the same process ID.
    return Number(pid) === process.pid
  } catch (error) {
    return codeOf(error) === 'ESRCH'
  }
}

/** Returns the folders that this user's interrupted downloads of `origin` to `path` have left behind. */
export function interruptedDownloads (path: string, origin: string): readonly string[] {
  const prefix = downloadPrefix(path, origin)
  try {
    return readdirSync(dirname(path)).filter((name) => isAbandoned(name, prefix))
      .map((name) => join(dirname(path), name)).filter((partial) => {
        const stats = lstatSync(partial)
        return stats.isDirectory() && stats.uid === (process.getuid?.() ?? stats.uid)
      })
  } catch {
    // A folder can be writable without being readable.
    return []
  }
}
