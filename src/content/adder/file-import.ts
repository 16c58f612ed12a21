/**
 * Chunks and links a file with any hash function. Helia's importer creates the same nodes, but supports only sha2-256.
 */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import type { InProgressImportResult } from 'ipfs-unixfs-importer'
import type { Chunker } from 'ipfs-unixfs-importer/chunker'
import type { FileLayout } from 'ipfs-unixfs-importer/layout'
import * as raw from 'multiformats/codecs/raw'
import { concat } from '../../base/encoding/bytes.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import { InvalidValueError } from '../../base/errors.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { looksHidden } from '../encryption/hidden-names.ts'
import type { CidMaker } from './cid-maker.ts'
import type { PutBlock } from './directory.ts'
import type { KnownLeaf, Linked } from './linked.ts'
import { encodeFile } from './pb-node.ts'

export interface FileImport {
  readonly put: PutBlock
  readonly cidOf: CidMaker
  readonly chunker: Chunker
  readonly layout: FileLayout
  readonly leafType: 'file' | 'raw'
  readonly rawLeaves: boolean
  /** If true, a file with only one leaf gets no parent node: the leaf itself is the root. */
  readonly reduceSingleLeafToSelf: boolean
}

type Node = InProgressImportResult

/** Maximum length of a symbolic link's target, in characters. */
const maxTarget = 4096

/** Returns the size in bytes of the file content in a node and its descendants. */
const bytesBelow = ({ cid, size, unixfs }: Node): bigint =>
  cid.code === raw.code ? size : unixfs?.data === undefined ? unixfs?.fileSize() ?? 0n : BigInt(unixfs.data.length)

async function store (
  code: typeof dagPb.code | typeof raw.code,
  bytes: Uint8Array,
  unixfs: UnixFS | undefined,
  { put, cidOf }: FileImport
): Promise<Node> {
  const cid = await cidOf(code, bytes)
  await put({ cid, bytes })
  return { cid, size: BigInt(bytes.length), ...unixfs === undefined ? {} : { unixfs } }
}

/**
 * Stores one chunk of a file, which it copies once. The chunk may be a view of the caller's buffer, and could otherwise
 * change after it has been hashed.
 */
export async function storeLeaf (chunk: Uint8Array, options: FileImport): Promise<Node> {
  const { rawLeaves, leafType: type } = options
  return await (rawLeaves
    ? store(raw.code, new Uint8Array(chunk), undefined, options)
    : store(dagPb.code, encodeFile(chunk, type), new UnixFS({ type, data: chunk }), options))
}

/** Yields the chunks and the known leaves of a file. The bytes between two known leaves are cut by themselves. */
async function* chunksAndLeaves (
  content: AsyncIterable<Uint8Array | KnownLeaf>,
  chunker: Chunker
): AsyncGenerator<Uint8Array | KnownLeaf> {
  const parts = content[Symbol.asyncIterator]()
  let next = await parts.next()
  async function* run (): AsyncGenerator<Uint8Array> {
    for (; next.done !== true && next.value instanceof Uint8Array; next = await parts.next()) yield next.value
  }
  try {
    // An empty file has one empty chunk.
    do {
      if (next.done === true || next.value instanceof Uint8Array) yield* chunker(run())
      else {
        yield next.value
        next = await parts.next()
      }
    } while (next.done !== true)
  } finally {
    await parts.return?.()
  }
}

export async function importFile (
  content: AsyncIterable<Uint8Array | KnownLeaf>,
  options: FileImport
): Promise<Linked> {
  const { layout } = options
  let count = 0
  const leaves = async function* (): AsyncGenerator<Node> {
    for await (const chunk of chunksAndLeaves(content, options.chunker)) {
      count++
      yield chunk instanceof Uint8Array ? await storeLeaf(chunk, options) : { cid: chunk.cid, size: BigInt(chunk.size) }
    }
  }
  const root = await layout(leaves(), async (nodes) => {
    const [only] = nodes
    if (only !== undefined && nodes.length === 1 && count === 1 && options.reduceSingleLeafToSelf) return only
    const unixfs = new UnixFS({ type: 'file' })
    const full = nodes.filter((node) => bytesBelow(node) > 0n)
    for (const node of full) unixfs.addBlockSize(bytesBelow(node))
    const stored = await store(
      dagPb.code,
      dagPb.encode(
        dagPb.prepare({
          Data: unixfs.marshal(),
          Links: full.map(({ cid, size }) => ({ Name: '', Tsize: Number(size), Hash: cid }))
        })
      ),
      unixfs,
      options
    )
    return { ...stored, size: full.reduce((sum, { size }) => sum + size, stored.size) }
  })
  return { cid: root.cid, size: Number(root.size) }
}

/** Returns the root of a file with one leaf, which holds `length` bytes. An empty file needs no leaf. */
export function parentOf ({ cid, size }: Linked, length: number): dagPb.PBNode {
  const Links = length === 0 ? [] : [{ Name: '', Tsize: size, Hash: cid }]
  return { Data: new UnixFS({ type: 'file', blockSizes: Links.map(() => BigInt(length)) }).marshal(), Links }
}

/**
 * Runs the import of a file or symbolic link, and appends `attributes` to the UnixFS data of its root. Each block is
 * held back until the next one arrives, because only the end of the import shows which block is the root. A raw block
 * cannot hold attributes, so it becomes the only leaf of a new root.
 */
export async function importWithAttributes (
  attributes: Uint8Array,
  { put, cidOf }: Pick<FileImport, 'put' | 'cidOf'>,
  run: (put: PutBlock) => Promise<Linked>
): Promise<Linked> {
  const held: Block[] = []
  const { cid: plain, size } = await run((block) => {
    const [previous] = held.splice(0, 1, block)
    return previous && put(previous)
  })
  // A file that consists of one known leaf has stored no block.
  const [root = { cid: plain, bytes: new Uint8Array() }] = held
  const isLeaf = root.cid.code === raw.code
  if (isLeaf && root.bytes.length > 0) await put(root)
  const { Data = new Uint8Array(), Links } = isLeaf ? parentOf({ cid: root.cid, size }, size) : dagPb.decode(root.bytes)
  const bytes = dagPb.encode({ Data: concat([Data, attributes]), Links })
  const cid = await cidOf(dagPb.code, bytes)
  await put({ cid, bytes })
  return { cid, size: size + bytes.length - (isLeaf ? 0 : root.bytes.length) }
}

/** Stores a symbolic link. */
export async function importLink (target: string, { put, cidOf }: Pick<FileImport, 'put' | 'cidOf'>): Promise<Linked> {
  // Encryption makes a target up to twice as long.
  if (target.length > (looksHidden(target) ? 2 : 1) * maxTarget) {
    throw new InvalidValueError('path', `the symbolic link target exceeds ${maxTarget} characters`, {
      errorCode: 'invalid_request'
    })
  }
  const bytes = dagPb.encode({ Data: new UnixFS({ type: 'symlink', data: bytesOfName(target) }).marshal(), Links: [] })
  const cid = await cidOf(dagPb.code, bytes)
  await put({ cid, bytes })
  return { cid, size: bytes.length }
}
