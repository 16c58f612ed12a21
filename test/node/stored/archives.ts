/** Writes and reads the archives in this folder. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

const pathOf = (archive: string): string => join(import.meta.dirname, `${archive}.tar.gz`)

/** Archives these entries of `folder`, by default all of them. `archive` is a name without the extension. */
export async function pack (archive: string, folder: string, entries: readonly string[] = ['.']): Promise<void> {
  await promisify(execFile)('tar', ['-czf', pathOf(archive), '--numeric-owner', '-C', folder, ...entries])
}

/** Extracts an archive into `folder`, and returns that folder. */
export async function unpack (archive: string, folder: string): Promise<string> {
  await promisify(execFile)('tar', ['-xzf', pathOf(archive), '-C', folder])
  return folder
}
