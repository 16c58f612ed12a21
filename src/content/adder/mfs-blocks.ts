/**
 * Creates the extra directory nodes that the Go adder stores as a side effect, although nothing links to them. Go
 * includes these nodes in its shards, so pinswarm needs them to produce identical shards. One is the empty directory,
 * stored when the first directory is needed. The others are wrapper directories, one per top-level file, which list the
 * file under its CID.
 */
import type { AddOptions } from './adder.ts'
import type { DirectoryWriter } from './directory.ts'
import { putDirectory } from './directory.ts'
import type { Linked } from './linked.ts'

export class MfsBlocks {
  readonly #writer: DirectoryWriter
  readonly #wrap: boolean
  readonly #loneFiles = new Map<string, Linked>()
  #begun = false

  constructor (writer: DirectoryWriter, { wrapWithDirectory = false }: AddOptions) {
    this.#writer = writer
    this.#wrap = wrapWithDirectory
  }

  /** Stores the extra nodes that the Go adder creates before the blocks of an entry. */
  async before (segments: readonly string[], kind: 'file' | 'directory' | 'symlink'): Promise<void> {
    const depth = segments.length - (this.#wrap ? 0 : 1) - (kind === 'directory' ? 0 : 1)
    if (depth > 0) await this.#begin()
  }

  /** Stores the extra nodes that the Go adder creates after the blocks of a file or symbolic link. */
  async after (segments: readonly string[], imported: Linked): Promise<void> {
    await this.#begin()
    if (this.#wrap || segments.length > 1) return
    this.#loneFiles.set(imported.cid.toString(), imported)
    await putDirectory(this.#loneFiles, this.#writer)
  }

  async #begin (): Promise<void> {
    if (this.#begun) return
    this.#begun = true
    await putDirectory(new Map(), this.#writer)
  }
}
