/** Writes a downloaded file or symbolic link under a temporary name. */
import { createWriteStream } from 'node:fs'
import { lstat, symlink } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { onDisk } from '../disk/files.ts'
import type { LocalEntry } from './local-entry.ts'

export interface ModeSources {
  readonly stored: number | undefined
  /** True below a folder whose mode shows that the stored modes are not real. */
  readonly hasWindowsModes: boolean
  readonly replaces: LocalEntry | undefined
}

/** Returns the mode to give a downloaded file. If none is stored, a replaced file keeps its own. */
export const modeOf = ({ stored, hasWindowsModes, replaces }: ModeSources): number | undefined =>
  (hasWindowsModes ? undefined : stored)
    ?? (replaces?.stats.isFile() === true ? Number(replaces.stats.mode) : undefined)

export async function writePartialFile (
  partial: string,
  content: AsyncIterable<Uint8Array>,
  { flush, signal, ...modes }: ModeSources & { readonly flush: boolean, readonly signal: AbortSignal }
): Promise<void> {
  // The umask limits the mode of a new file, so a mode from Windows only decides whether the file is read-only.
  const mode = (modeOf(modes) ?? modes.stored ?? 0o666) & 0o777
  const file = createWriteStream(onDisk(partial), { flags: 'wx', mode, flush })
  // After an error, `pipeline` does not wait for the stream, which could create the file after its removal.
  const closed = new Promise<void>((resolve) => file.once('close', resolve))
  await pipeline(content, file, { signal }).finally(async () => await closed)
}

export async function writePartialLink (partial: string, target: string): Promise<void> {
  await symlink(onDisk(target), onDisk(partial))
  // Wine reports success without creating a link.
  await lstat(onDisk(partial))
}
