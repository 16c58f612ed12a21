import { open } from 'node:fs/promises'
import { codeOf, withHandle } from './files.ts'

/**
 * Fsyncs a directory, so that created and renamed entries survive a power loss. Does nothing on systems that do not
 * support it.
 */
export async function syncFolder (folder: string): Promise<void> {
  try {
    await withHandle(open(folder, 'r'), async (handle) => await handle.sync())
  } catch (error) {
    if (!['EISDIR', 'EPERM', 'EACCES', 'EINVAL', 'ENOTSUP'].includes(codeOf(error) ?? '')) throw error
  }
}
