/**
 * Imports files, directories and symbolic links as UnixFS, with the same CIDs and output order as the Go
 * implementation.
 */
import { unixfs } from '@helia/unixfs'
import type { ImporterOptions, ImportResult } from 'ipfs-unixfs-importer'
import type { CID } from 'multiformats/cid'
import { bufferUpTo } from '../../base/async/buffer-up-to.ts'
import { DecodeError } from '../../base/errors.ts'
import type { AddEntry, AddOptions } from './adder.ts'
import { encodeAttributes, storesAttributes } from './attributes.ts'
import { chunkerNamed, chunkSizeOf } from './chunkers/chunker.ts'
import type { CidMaker } from './cid-maker.ts'
import { cidMaker } from './cid-maker.ts'
import type { PutBlock } from './directory.ts'
import type { FileImport } from './file-import.ts'
import { importFile, importLink, importWithAttributes, storeLeaf } from './file-import.ts'
import { balanced, trickle } from './layouts.ts'
import type { KnownLeaf, Linked } from './linked.ts'
import { MfsBlocks } from './mfs-blocks.ts'
import { withProfile } from './profiles.ts'
import { importSmall, smallBlock } from './small-file.ts'
import { DirectoryTree, segmentsOf } from './tree.ts'

/**
 * The result of importing a node, or a progress update for a file. A progress update has no `cid`. Allocations are not
 * included, because the importer does not know them.
 */
export interface ImportedNode {
  readonly name: string
  readonly cid?: CID | undefined
  readonly bytes?: number | undefined
  readonly size?: number | undefined
}

/** How a file is chunked and linked. */
type Layout = Omit<FileImport, 'put' | 'cidOf'>
type ImportOptions = Omit<ImporterOptions, 'onProgress'>

/** Returns a path for display, with invalid UTF-8 replaced. */
const displayName = (segments: readonly string[]): string => segments.join('/').toWellFormed()

const progressStep = 256 * 1024

/** Returns the layout for the add options. Throws if the chunker is invalid. */
function layoutOptions (options: AddOptions): Layout {
  const hasAttributes = storesAttributes(options)
  const { layout, chunker = '', cidVersion = 0, rawLeaves = cidVersion > 0 && !hasAttributes, maxFileLinks } = options
  if (rawLeaves && hasAttributes) throw new DecodeError('raw leaves cannot store a mode or mtime. Omit raw-leaves')
  // Go's trickle layout wraps raw leaves in dag-pb, and adds a root even above a single leaf.
  return {
    chunker: chunkerNamed(chunker),
    rawLeaves,
    ...layout === 'trickle'
      ? { layout: trickle(maxFileLinks), leafType: 'raw', reduceSingleLeafToSelf: false }
      : { layout: balanced(maxFileLinks), leafType: 'file', reduceSingleLeafToSelf: true }
  }
}

const importerOptions = (options: AddOptions, file: FileImport): ImportOptions => ({
  chunker: file.chunker,
  layout: file.layout,
  reduceSingleLeafToSelf: file.reduceSingleLeafToSelf,
  chunkValidator: (content) => content,
  bufferImporter: async function* ({ content }) {
    // The importer uses `block` only to add a mode or a modification time.
    for await (const chunk of content) yield async () => ({ ...await storeLeaf(chunk, file), block: chunk })
  },
  cidVersion: options.cidVersion ?? 0,
  fieldOrder: 'links-first',
  fileImportConcurrency: 1,
  // Pass the files through without building directories, because each call imports only one file.
  treeBuilder: async function* (files) {
    yield* files as AsyncIterable<ImportResult>
  },
  // When sharding, write blocks one at a time, because their order determines which shard each block goes into.
  ...options.shard === true || options.isSequential === true ? { blockWriteConcurrency: 1 } : {}
})

const isDefaultHash = ({ hash = 'sha2-256' }: AddOptions): boolean => hash.toLowerCase() === 'sha2-256'

export class UnixFsImport {
  readonly #options: AddOptions
  readonly #cidOf: CidMaker
  readonly #layout: Layout
  /** Size in bytes of the largest file that fits in a single node. */
  readonly #smallSize: number | undefined
  readonly #put: PutBlock
  readonly #emit: (node: ImportedNode) => Promise<void> | undefined
  readonly #mfs: MfsBlocks | undefined
  readonly #tree = new DirectoryTree()
  /**
   * The root CIDs by name. Each top-level entry is a root, unless `wrapWithDirectory` makes the wrapper directory the
   * only root.
   */
  readonly #roots = new Map<string, CID>()
  #top: string | undefined

  constructor (given: AddOptions, put: PutBlock, emit: (node: ImportedNode) => Promise<void> | undefined) {
    const options = this.#options = withProfile(given)
    this.#cidOf = cidMaker(options)
    this.#layout = layoutOptions(options)
    this.#smallSize = options.layout === 'trickle' ? undefined : chunkSizeOf(options.chunker ?? '')
    this.#put = ({ cid, bytes }, size) => put({ cid, bytes, isVerified: true }, size)
    this.#mfs = options.shard === true ? new MfsBlocks({ put, cidOf: this.#cidOf }, options) : undefined
    this.#emit = emit
  }

  /**
   * Imports an entry. Entries must arrive in depth-first order. Returns a promise if the work is asynchronous, and
   * undefined if it is already done.
   */
  add (entry: AddEntry): Promise<void> | undefined {
    if (entry.kind !== 'file' || entry.whole === undefined || !this.#isSmall(entry.whole)) return this.#add(entry)
    const segments = segmentsOf(entry.path)
    // If this file starts a new top-level entry, import it with the asynchronous `#add`, because the previous top-level
    // folder may have to be stored first.
    if (segments.length === 0 || segments[0] !== this.#top && this.#options.wrapWithDirectory !== true) {
      return this.#add(entry)
    }
    this.#top = segments[0]
    const { code, bytes } = smallBlock(entry.whole, this.#layout.rawLeaves)
    const store = (cid: CID): Promise<void> | undefined => {
      const putting = this.#put({ cid, bytes })
      this.#addFile(segments, { cid, size: bytes.length })
      const emit = (): Promise<void> | undefined => this.#emit({ name: displayName(segments), cid, size: bytes.length })
      // Report the file only after storing its block, because the report lists the allocated peers, which are chosen
      // when the first block is sent.
      return putting === undefined ? emit() : putting.then(emit)
    }
    const cid = this.#cidOf(code, bytes)
    return cid instanceof Promise ? cid.then(store) : store(cid)
  }

  /**
   * Imports a file or symbolic link for a caller that builds the directories itself. Unlike the options of the import,
   * `attributes` affects only the root of the file, and not its leaves.
   */
  async file (entry: Exclude<AddEntry, { readonly kind: 'directory' }>, attributes?: Uint8Array): Promise<Linked> {
    return await this.#withAttributes(entry, [], attributes)
  }

  /** Like `file`, for content of which some leaves are already stored. */
  async sparseFile (parts: AsyncIterable<Uint8Array | KnownLeaf>, attributes: Uint8Array): Promise<Linked> {
    const into = { put: this.#put, cidOf: this.#cidOf, ...this.#layout }
    const run = async (put: PutBlock): Promise<Linked> => await importFile(parts, { ...into, put })
    return await (attributes.length === 0 ? run(this.#put) : importWithAttributes(attributes, into, run))
  }

  /**
   * Returns true if the fast path for small files applies. The file must fit in one node, and the import must not use
   * progress reports, sharding or attributes.
   */
  #isSmall ({ length }: Uint8Array): boolean {
    return this.#mfs === undefined && this.#options.progress !== true && this.#smallSize !== undefined
      && length <= this.#smallSize && !storesAttributes(this.#options)
  }

  async #add (entry: AddEntry): Promise<void> {
    const { shard = false, wrapWithDirectory = false } = this.#options
    const segments = segmentsOf(entry.path)
    const top = segments[0] ?? ''
    if (top !== this.#top && this.#top !== undefined && !wrapWithDirectory) {
      // Reject a second root when sharding. The roots would share their shards, so unpinning one root would unpin the
      // content of all.
      if (shard) {
        throw new DecodeError('sharding several files or folders requires wrap-with-directory')
      }
      await this.#flush()
    }
    this.#top = top
    await this.#mfs?.before(segments, entry.kind)
    if (entry.kind === 'directory') {
      this.#tree.addFolder(segments, encodeAttributes(entry, this.#options))
      return
    }
    const imported = await this.#withAttributes(entry, segments)
    await this.#mfs?.after(segments, imported)
    // A file read from stdin has no name, so the wrapper directory lists it under its CID. Such a file is always the
    // only entry.
    this.#addFile(segments.length > 0 ? segments : [imported.cid.toString()], imported)
    await this.#emit({ name: displayName(segments), ...imported })
  }

  #addFile (segments: readonly string[], linked: Linked): void {
    this.#tree.addFile(segments, linked)
    if (segments.length === 1 && this.#options.wrapWithDirectory !== true) {
      this.#roots.set(segments[0] ?? '', linked.cid)
    }
  }

  async #withAttributes (
    entry: Exclude<AddEntry, { readonly kind: 'directory' }>,
    segments: readonly string[],
    attributes = encodeAttributes(entry, this.#options)
  ): Promise<Linked> {
    const run = async (put: PutBlock): Promise<Linked> => await this.#import(entry, segments, put)
    return attributes.length === 0
      ? await run(this.#put)
      : await importWithAttributes(attributes, { put: this.#put, cidOf: this.#cidOf }, run)
  }

  async #import (
    entry: Exclude<AddEntry, { readonly kind: 'directory' }>,
    segments: readonly string[],
    put: PutBlock
  ): Promise<Linked> {
    const into = { put, cidOf: this.#cidOf, ...this.#layout }
    if (entry.kind === 'symlink') return await importLink(entry.target, into)
    const counted = this.#options.progress === true ? this.#counted(entry.content, segments) : entry.content
    const content = this.#smallSize === undefined ? counted : await bufferUpTo(this.#smallSize, counted)
    if (content instanceof Uint8Array) return await importSmall(content, into)
    return isDefaultHash(this.#options) ? await this.#importByHelia(content, into) : await importFile(content, into)
  }

  async #importByHelia (content: AsyncIterable<Uint8Array>, file: FileImport): Promise<Linked> {
    const put = async (cid: CID, bytes: Uint8Array): Promise<CID> => {
      await file.put({ cid, bytes })
      return cid
    }
    // The cast is safe, because `addAll` only writes, and passes each block as one array.
    const results = unixfs({ blockstore: { put } as never }).addAll([{ content }], importerOptions(this.#options, file))
    for await (const { cid, size } of results) return { cid, size: Number(size) }
    throw new Error('the UnixFS importer returned no result for a file')
  }

  async *#counted (content: AsyncIterable<Uint8Array>, segments: readonly string[]): AsyncGenerator<Uint8Array> {
    const name = displayName(this.#options.wrapWithDirectory === true ? segments : segments.slice(1))
    let bytes = 0
    let reported = -1
    for await (const chunk of content) {
      bytes += chunk.length
      yield chunk
      if (bytes - Math.max(reported, 0) >= progressStep) await this.#emit({ name, bytes: reported = bytes })
    }
    if (reported !== bytes) await this.#emit({ name, bytes })
  }

  /**
   * Stores the directories under the current top-level entry. If more files arrive for that entry later, the entry is
   * stored again with both the old and the new files.
   */
  async #flush (): Promise<void> {
    const name = this.#options.wrapWithDirectory === true ? undefined : this.#top
    const writer = { put: this.#put, cidOf: this.#cidOf, measuresBlock: this.#options.profile === 'unixfs-v1-2025' }
    for await (const { path, cid, size } of this.#tree.put(writer, name)) {
      this.#roots.set(name ?? '', cid)
      await this.#emit({ name: path.toWellFormed(), cid, size })
    }
  }

  /** Returns the distinct roots, or an empty list if nothing was added. */
  async finish (): Promise<readonly CID[]> {
    if (this.#top !== undefined) await this.#flush()
    return [...new Map(Array.from(this.#roots.values(), (cid) => [cid.toString(), cid])).values()]
  }
}
