/** UnixFS import of files, directories and symbolic links, with the CIDs and the order of output of Go's add. */
import { unixfs } from '@helia/unixfs'
import type { ImporterOptions, ImportResult } from 'ipfs-unixfs-importer'
import type { CID } from 'multiformats/cid'
import { DecodeError } from '../errors.ts'
import type { AddEntry, AddOptions } from './adder.ts'
import { chunkerNamed, chunkSizeOf } from './chunkers/chunker.ts'
import type { CidMaker } from './cid-maker.ts'
import { cidMaker } from './cid-maker.ts'
import type { Linked, PutBlock } from './directory.ts'
import type { FileImport } from './file-import.ts'
import { importFile, importLink } from './file-import.ts'
import { balanced, trickle } from './layouts.ts'
import { MfsBlocks } from './mfs-blocks.ts'
import { importSmall, smallBlock, wholeWithin } from './small-file.ts'
import { DirectoryTree, segmentsOf } from './tree.ts'

/**
 * A finished node, or how much of a file has been read (no cid). It has no allocations, which the import does not know.
 */
export interface ImportedNode {
  readonly name: string
  readonly cid?: CID | undefined
  readonly bytes?: number | undefined
  readonly size?: number | undefined
}

/** How a file is cut and linked. */
type Layout = Omit<FileImport, 'put' | 'cidOf'>
type ImportOptions = Omit<ImporterOptions, 'onProgress'>

/** What is told of a path: bytes that are no text cannot be. */
const shownName = (segments: readonly string[]): string => segments.join('/').toWellFormed()

const progressStep = 256 * 1024

/** Throws what a request with these options is refused with. */
function layoutOptions (
  { layout = 'balanced', chunker = '', cidVersion = 0, rawLeaves = cidVersion > 0, maxFileLinks }: AddOptions
): Layout {
  // Go's trickle layout has raw leaves inside dag-pb, and a root above even a single one.
  return {
    chunker: chunkerNamed(chunker),
    rawLeaves,
    ...layout === 'trickle'
      ? { layout: trickle(maxFileLinks), leafType: 'raw', reduceSingleLeafToSelf: false }
      : { layout: balanced(maxFileLinks), leafType: 'file', reduceSingleLeafToSelf: true }
  }
}

const importerOptions = (options: AddOptions, layout: Layout): ImportOptions => ({
  ...layout,
  cidVersion: options.cidVersion ?? 0,
  fieldOrder: 'links-first',
  fileImportConcurrency: 1,
  // One file is no tree.
  treeBuilder: async function* (files) {
    yield* files as AsyncIterable<ImportResult>
  },
  // With shards the order of the blocks matters, so they are written one by one.
  ...options.shard === true ? { blockWriteConcurrency: 1 } : {}
})

const isDefaultHash = ({ hash = 'sha2-256' }: AddOptions): boolean => hash.toLowerCase() === 'sha2-256'

export class UnixFsImport {
  readonly #options: AddOptions
  readonly #cidOf: CidMaker
  readonly #layout: Layout
  /** Bytes up to which a file is one node. */
  readonly #smallSize: number | undefined
  readonly #put: PutBlock
  readonly #emit: (node: ImportedNode) => Promise<void> | undefined
  readonly #mfs: MfsBlocks | undefined
  readonly #tree = new DirectoryTree()
  /** The top entries by name, each of them a root. When wrapped, the directory around them is the only one. */
  readonly #roots = new Map<string, CID>()
  #top: string | undefined

  constructor (options: AddOptions, put: PutBlock, emit: (node: ImportedNode) => Promise<void> | undefined) {
    this.#options = options
    this.#cidOf = cidMaker(options)
    this.#layout = layoutOptions(options)
    this.#smallSize = options.layout === 'trickle' ? undefined : chunkSizeOf(options.chunker ?? '')
    this.#mfs = options.shard === true ? new MfsBlocks(put, this.#cidOf, options) : undefined
    this.#put = put
    this.#emit = emit
  }

  /**
   * Entries come depth first. Several top entries without a wrapping directory are several roots. Undefined where the
   * caller need not wait.
   */
  add (entry: AddEntry): Promise<void> | undefined {
    if (entry.kind !== 'file' || entry.whole === undefined || !this.#isSmall(entry.whole)) return this.#add(entry)
    const segments = segmentsOf(entry.path)
    // What begins something new at the top may end a folder.
    if (segments.length === 0 || segments[0] !== this.#top && this.#options.wrapWithDirectory !== true) {
      return this.#add(entry)
    }
    this.#top = segments[0]
    const { code, bytes } = smallBlock(entry.whole, this.#layout.rawLeaves)
    const place = (cid: CID): Promise<void> | undefined => {
      const putting = this.#put({ cid, bytes })
      this.#place(segments, { cid, size: bytes.length })
      const tell = (): Promise<void> | undefined => this.#emit({ name: shownName(segments), cid, size: bytes.length })
      // The allocations that go with it are known once the first block is on its way.
      return putting === undefined ? tell() : putting.then(tell)
    }
    const cid = this.#cidOf(code, bytes)
    return cid instanceof Promise ? cid.then(place) : place(cid)
  }

  /** Whether a file is one node, of which nobody wants to hear more. */
  #isSmall ({ length }: Uint8Array): boolean {
    return this.#mfs === undefined && this.#options.progress !== true && this.#smallSize !== undefined
      && length <= this.#smallSize
  }

  async #add (entry: AddEntry): Promise<void> {
    const { shard = false, wrapWithDirectory = false } = this.#options
    const segments = segmentsOf(entry.path)
    const top = segments[0] ?? ''
    if (top !== this.#top && this.#top !== undefined && !wrapWithDirectory) {
      // Removing one of them would take the shards of all.
      if (shard) {
        throw new DecodeError('several files or folders in shards need a directory around them: wrap-with-directory')
      }
      await this.#flush()
    }
    this.#top = top
    await this.#mfs?.before(segments, entry.kind)
    if (entry.kind === 'directory') {
      this.#tree.addFolder(segments)
      return
    }
    const imported = await this.#import(entry, segments)
    await this.#mfs?.after(segments, imported)
    // A file without a name (stdin) is all that is added. In a directory its CID is its name.
    this.#place(segments.length > 0 ? segments : [imported.cid.toString()], imported)
    await this.#emit({ name: shownName(segments), ...imported })
  }

  #place (segments: readonly string[], linked: Linked): void {
    this.#tree.addFile(segments, linked)
    if (segments.length === 1 && this.#options.wrapWithDirectory !== true) {
      this.#roots.set(segments[0] ?? '', linked.cid)
    }
  }

  async #import (
    entry: Exclude<AddEntry, { readonly kind: 'directory' }>,
    segments: readonly string[]
  ): Promise<Linked> {
    const into = { put: this.#put, cidOf: this.#cidOf, ...this.#layout }
    if (entry.kind === 'symlink') return await importLink(entry.target, into)
    const counted = this.#options.progress === true ? this.#counted(entry.content, segments) : entry.content
    const content = this.#smallSize === undefined ? counted : await wholeWithin(this.#smallSize, counted)
    if (content instanceof Uint8Array) return await importSmall(content, into)
    return isDefaultHash(this.#options) ? await this.#importByHelia(content) : await importFile(content, into)
  }

  async #importByHelia (content: AsyncIterable<Uint8Array>): Promise<Linked> {
    const put = async (cid: CID, bytes: Uint8Array): Promise<CID> => {
      await this.#put({ cid, bytes })
      return cid
    }
    // Blocks are only written. Helia's UnixFS calls nothing of this store but `put`.
    for await (
      const { cid, size } of unixfs({ blockstore: { put } as never }).addAll(
        [{ content }],
        importerOptions(this.#options, this.#layout)
      )
    ) return { cid, size: Number(size) }
    throw new Error('the importer made nothing of a file')
  }

  async *#counted (content: AsyncIterable<Uint8Array>, segments: readonly string[]): AsyncGenerator<Uint8Array> {
    const name = shownName(this.#options.wrapWithDirectory === true ? segments : segments.slice(1))
    let bytes = 0
    let told = -1
    for await (const chunk of content) {
      bytes += chunk.length
      yield chunk
      if (bytes - Math.max(told, 0) >= progressStep) await this.#emit({ name, bytes: told = bytes })
    }
    if (told !== bytes) await this.#emit({ name, bytes })
  }

  /**
   * Stores the folders of the current top entry. If that entry comes again later, it is stored again with all its
   * content.
   */
  async #flush (): Promise<void> {
    const name = this.#options.wrapWithDirectory === true ? undefined : this.#top
    for await (const { path, cid, size } of this.#tree.put(this.#put, this.#cidOf, name)) {
      this.#roots.set(name ?? '', cid)
      await this.#emit({ name: path.toWellFormed(), cid, size })
    }
  }

  /** The roots of everything, each once; none where nothing was added. */
  async finish (): Promise<readonly CID[]> {
    if (this.#top !== undefined) await this.#flush()
    return [...new Map(Array.from(this.#roots.values(), (cid) => [cid.toString(), cid])).values()]
  }
}
