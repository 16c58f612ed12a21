/**
 * The folder with one file for each block. Files are written under a temporary name and then renamed, so a killed
 * process leaves no partial blocks.
 */
import { mkdir, readdir, rm } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { yieldEvery } from '../../../src/base/async/turns.ts'
import { errorText, type Logger } from '../../../src/base/component.ts'
import { listedKind } from '../../system/entry-kind.ts'
import { rename } from '../../system/rename.ts'
import { blockFile, isBlockName, temporary } from './block-names.ts'
import { stat, syncFile, writeFile } from './file-io.ts'

/** Number of files measured concurrently in a recount. More would delay other work in Node's thread pool. */
const countConcurrency = 8
/** Number of blocks that `keys` yields in one turn of the event loop. */
const blocksPerTurn = 500

/** Returns the keys of the block files in a subfolder. Ignores files with other names. */
const keysIn = async (folder: string): Promise<readonly string[]> => (await readdir(folder)).filter(isBlockName)

export async function bytesIn (subfolder: string, signal: AbortSignal): Promise<number> {
  let bytes = 0
  await forEachConcurrently(await keysIn(subfolder), countConcurrency, async (key) => {
    signal.throwIfAborted()
    const size = await stat(`${subfolder}/${key}`).then((status) => status.size, () => 0)
    bytes += size
  })
  return bytes
}

export class BlockFolder {
  readonly path: string
  readonly #log: Logger
  readonly #created = new Map<string, Promise<unknown>>()
  #serial = 0

  constructor (path: string, log: Logger) {
    this.path = resolve(path)
    this.#log = log
  }

  /** Creates the folder, and removes the partial files that a killed process left. */
  async open (): Promise<void> {
    await mkdir(this.path, { recursive: true })
    for (const name of await readdir(this.path)) {
      if (name.endsWith(temporary)) await this.#removeTemporary(join(this.path, name))
    }
  }

  pathsOf (key: string): { readonly folder: string, readonly file: string } {
    return blockFile(this.path, key)
  }

  /**
   * Writes a block file atomically. With `sync`, the bytes are flushed to disk before they replace an existing file.
   */
  async write (file: string, bytes: Uint8Array, { sync }: { readonly sync: boolean }): Promise<void> {
    const partial = join(this.path, `${this.#serial++}${temporary}`)
    try {
      await this.#createSubfolder(dirname(file))
      await writeFile(partial, bytes)
      if (sync) await syncFile(partial)
      await rename(partial, file)
    } catch (error) {
      await this.#removeTemporary(partial)
      throw error
    }
  }

  async *keys (): AsyncGenerator<string> {
    const pause = yieldEvery(blocksPerTurn)
    for (const folder of await this.subfolders()) {
      for (const key of await keysIn(folder)) {
        await pause()
        yield key
      }
    }
  }

  /** Ignores other folders, such as the unreadable `lost+found` of a separate disk. */
  async subfolders (): Promise<readonly string[]> {
    const entries = await readdir(this.path, { withFileTypes: true })
    return entries.filter((entry) =>
      entry.name.length === 2 && listedKind(entry, join(this.path, entry.name)) === 'directory'
    )
      .map(({ name }) => join(this.path, name))
  }

  async #createSubfolder (folder: string): Promise<void> {
    try {
      await this.#created.getOrInsertComputed(folder, () => mkdir(folder, { recursive: true }))
    } catch (error) {
      this.#created.delete(folder)
      throw error
    }
  }

  async #removeTemporary (file: string): Promise<void> {
    await rm(file, { force: true }).catch((error: unknown) => {
      this.#log.debug('failed to remove %s: %s', file, errorText(error))
    })
  }
}
