import { dirname } from 'node:path'
import { writeAtomic } from './files.ts'
import { syncFolder } from './fsync-directory.ts'

/** Like `writeAtomic`, but a power loss cannot bring the old file back. */
export async function writeDurable (path: string, text: string | Uint8Array, mode: number): Promise<void> {
  await writeAtomic(path, text, mode)
  await syncFolder(dirname(path))
}
