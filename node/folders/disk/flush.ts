/** Flushes the entries of a folder to the disk. */
import { closeSync, constants, fsync, openSync } from 'node:fs'
import { dirname } from 'node:path'
import { promisify } from 'node:util'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { codeOf } from '../../system/files.ts'
import { advanced } from '../../system/progress-channel.ts'
import { fileError, onDisk } from './files.ts'

const fsyncAsync = promisify(fsync)
const concurrency = 16
/** Windows flushes only a file that is open for writing. */
const flags = process.platform === 'win32'
  ? constants.O_RDWR
  : constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK
/** Any other error means that the entry is gone or is a link, or that it cannot be flushed on this system. */
const writeFailures: ReadonlySet<string | undefined> = new Set(['EIO', 'ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE'])

async function flush (path: string): Promise<void> {
  try {
    const descriptor = openSync(onDisk(path), flags)
    await fsyncAsync(descriptor).finally(() => closeSync(descriptor))
    advanced()
  } catch (cause) {
    if (writeFailures.has(codeOf(cause))) throw fileError('flush', path, cause)
  }
}

/** Makes the content of these entries survive a power loss, but not their names. */
export async function flushContents (paths: Iterable<string>): Promise<void> {
  await forEachConcurrently(paths, concurrency, flush)
}

/** Makes these entries and their names survive a power loss. Of those in `named`, only the names need that. */
export async function flushEntries (paths: readonly string[], named: readonly string[] = []): Promise<void> {
  await flushContents(new Set([...paths, ...[...paths, ...named].map((path) => dirname(path))]))
}
