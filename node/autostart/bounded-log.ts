/** Writes a log that consists of a current and a previous file, each of bounded size. */
import { appendFileSync, renameSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'

/** The size in bytes at which the current file replaces the previous one. */
export const maxLogSize = 5_000_000

/**
 * Appends a line to the log. Never throws, because a full disk must not stop the server. The file is opened for each
 * line, so the log continues after an error, or after the user has deleted it.
 */
export function appendLine (path: string, line: string, maxSize = maxLogSize): void {
  const bytes = Buffer.from(`${line}\n`).subarray(-maxSize)
  try {
    if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) + bytes.length > maxSize) rotate(path)
    appendFileSync(path, bytes, { mode: 0o600 })
  } catch { /* The line is lost. */ }
}

/** Returns the path of the log in the directory of a service. */
export const logIn = (directory: string): string => join(directory, 'server.log')

/** Adds a line of the supervisor itself to the log. */
export const logEvent = (log: string, text: string): void =>
  appendLine(log, `${new Date().toISOString()}\tautostart\t${text}`)

function rotate (path: string): void {
  try {
    renameSync(path, `${path}.1`)
  } catch {
    // Windows cannot rename a file while a viewer has it open.
    truncateSync(path)
  }
}
