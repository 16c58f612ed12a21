/** Writes a downloaded file or symbolic link under a temporary name. */
import { createWriteStream, writeFileSync } from 'node:fs'
import { lstat, symlink } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { advanced } from '../../system/progress-channel.ts'
import { digesting, digestOfBytes, mapContent, onDisk } from '../disk/files.ts'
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

export interface FileWrite extends ModeSources {
  readonly signal: AbortSignal
  readonly decrypt: ((content: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>) | undefined
  /** Receives the size of each part that is written. */
  readonly onBytes: (bytes: number) => void
}

/** Writes a file without flushing it, and returns its digest. */
export async function writePartialFile (
  partial: string,
  stored: Uint8Array | AsyncIterable<Uint8Array>,
  { signal, decrypt, onBytes, ...modes }: FileWrite
): Promise<string> {
  const content = decrypt === undefined ? stored : await mapContent(stored, decrypt)
  // The umask limits the mode of a new file, so a mode from Windows only decides whether the file is read-only.
  const mode = (modeOf(modes) ?? modes.stored ?? 0o666) & 0o777
  if (content instanceof Uint8Array) {
    signal.throwIfAborted()
    // For a small file, the thread pool would cost more than the calls themselves.
    writeFileSync(onDisk(partial), content, { flag: 'wx', mode })
    onBytes(content.length)
    advanced()
    return digestOfBytes(content)
  }
  let digest = ''
  async function* counted (chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of digesting(chunks, (result) => digest = result)) {
      onBytes(chunk.length)
      yield chunk
    }
  }
  const file = createWriteStream(onDisk(partial), { flags: 'wx', mode, highWaterMark: 2 ** 20 })
  // After an error, `pipeline` does not wait for the stream, which could create the file after its removal.
  const closed = new Promise<void>((resolve) => file.once('close', resolve))
  await pipeline(counted(content), file, { signal }).finally(async () => await closed)
  return digest
}

export async function writePartialLink (partial: string, target: string): Promise<void> {
  await symlink(onDisk(target), onDisk(partial))
  // Wine reports success without creating a link.
  await lstat(onDisk(partial))
}
