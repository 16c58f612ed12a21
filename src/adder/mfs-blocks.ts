/**
 * Reproduces two kinds of unreferenced directory node that the Go adder creates as a side effect. One is the empty
 * directory, created when the first directory is needed. The other is a wrapper directory for each top-level file, in
 * which the file is named by its CID. The Go implementation includes these nodes in shards, so identical shards require
 * them.
 */
import type { AddOptions } from './adder.ts'
import type { CidMaker } from './cid-maker.ts'
import type { Linked, PutBlock } from './directory.ts'
import { putDirectory } from './directory.ts'

export class MfsBlocks {
  readonly #put: PutBlock
  readonly #cidOf: CidMaker
  readonly #wrap: boolean
  readonly #loneFiles = new Map<string, Linked>()
  #begun = false

  constructor (put: PutBlock, cidOf: CidMaker, { wrapWithDirectory = false }: AddOptions) {
    this.#put = put
    this.#cidOf = cidOf
    this.#wrap = wrapWithDirectory
  }

  /** Call before storing the blocks of an entry. */
  async before (segments: readonly string[], kind: 'file' | 'directory' | 'symlink'): Promise<void> {
    const depth = segments.length - (this.#wrap ? 0 : 1) - (kind === 'directory' ? 0 : 1)
    if (depth > 0) await this.#begin()
  }

  /** Call after storing the blocks of a file or symbolic link. */
  async after (segments: readonly string[], imported: Linked): Promise<void> {
    await this.#begin()
    if (this.#wrap || segments.length > 1) return
    this.#loneFiles.set(imported.cid.toString(), imported)
    await putDirectory(this.#loneFiles, this.#put, this.#cidOf)
  }

  async #begin (): Promise<void> {
    if (this.#begun) return
    this.#begun = true
    await putDirectory(new Map(), this.#put, this.#cidOf)
  }
}
