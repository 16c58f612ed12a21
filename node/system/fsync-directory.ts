import { closeSync, fsync, open } from 'node:fs'
import { promisify } from 'node:util'
import { codeOf } from './files.ts'

const openAsync = promisify(open)
const fsyncAsync = promisify(fsync)

/**
 * Fsyncs a directory, so that created and renamed entries survive a power loss. Does nothing on systems that do not
 * support it. Runs about once per stored block, so it uses a plain descriptor, which is cheaper than a `FileHandle`.
 */
export async function syncFolder (folder: string): Promise<void> {
  try {
    const descriptor = await openAsync(folder, 'r')
    try {
      await fsyncAsync(descriptor)
    } finally {
      closeSync(descriptor)
    }
  } catch (error) {
    if (!['EISDIR', 'EPERM', 'EACCES', 'EINVAL', 'ENOTSUP'].includes(codeOf(error) ?? '')) throw error
  }
}
