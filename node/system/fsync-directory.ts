import { open } from 'node:fs/promises'
import { codeOf } from './files.ts'

/**
 * Fsyncs a directory, so that created and renamed entries survive a power loss. Does nothing on systems that do not
 * support it.
 */
export async function syncFolder (folder: string): Promise<void> {
  try {
    const handle = await open(folder, 'r')
    try {
      await handle.sync()
    } finally {
      await handle.close()
    }
  } catch (error) {
    if (!['EISDIR', 'EPERM', 'EACCES', 'EINVAL', 'ENOTSUP'].includes(codeOf(error) ?? '')) throw error
  }
}
