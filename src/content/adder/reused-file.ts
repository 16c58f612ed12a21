/**
 * Stores attributes for a file whose bytes are already stored with other leaves than an import would create, such as
 * those of kubo. Only the root of such a file is written again.
 */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { compareBytes, concat } from '../../base/encoding/bytes.ts'
import { fileContent } from '../ipfs/dag/file-content.ts'
import type { BlockGet } from '../ipfs/dag/resolve.ts'
import { unixFsNode } from '../ipfs/dag/unixfs-node.ts'
import { maxChunkSize } from './chunkers/buzhash.ts'
import { chunkSizeOf } from './chunkers/chunker.ts'
import { type FileImport, parentOf } from './file-import.ts'
import type { Linked } from './linked.ts'

type Chunks = AsyncIterable<Uint8Array>

/** A file or folder whose blocks can be read. */
export interface StoredEntry extends Linked, AbortOptions {
  readonly blockGet: BlockGet
}

interface ReusableFile {
  /** The length of the content in bytes. */
  readonly length: bigint
  /** A root without attributes that links to the stored blocks. */
  readonly root: dagPb.PBNode
}

/** The most nodes that are read to find the first leaf. This bounds the work for a malformed DAG. */
const maxDepth = 16

/** Returns true if a file of `length` bytes starts with a leaf that an import with this chunker may create too. */
export async function hasOwnLeaves (
  { cid, blockGet, signal }: StoredEntry,
  length: bigint,
  chunker = ''
): Promise<boolean> {
  let part: { readonly cid: CID, readonly size: bigint } | undefined = { cid, size: length }
  for (let depth = 0; part?.cid.code === dagPb.code; depth++) {
    if (depth === maxDepth) return false
    const node = unixFsNode(part.cid, await blockGet(part.cid, { signal }))
    part = node.kind === 'file' ? node.parts[0] : undefined
  }
  const [size, least] = [Number(part?.size), Math.min(Number(length), chunkSizeOf(chunker) ?? 0)]
  return chunker === 'buzhash' ? size >= least && size <= maxChunkSize : size === least
}

/** Returns undefined if an ordinary import shares the blocks of the stored file anyway, or if none can be shared. */
async function openReusable (stored: StoredEntry, chunker?: string): Promise<ReusableFile | undefined> {
  const { cid, blockGet, signal } = stored
  if (cid.code !== dagPb.code) return undefined
  const block = await blockGet(cid, { signal })
  const node = unixFsNode(cid, block)
  if (node.kind !== 'file' || node.size === 0n || await hasOwnLeaves(stored, node.size, chunker)) return undefined
  const { size: length, bytes, parts, metadata = {} } = node
  if (parts.length === 0) {
    // A block with both the bytes and attributes cannot become a leaf, because it would keep the old attributes.
    return Object.keys(metadata).length > 0 ? undefined : { length, root: parentOf(stored, bytes.length) }
  }
  const file = new UnixFS({
    type: 'file',
    ...bytes.length > 0 && { data: bytes },
    blockSizes: parts.map(({ size }) => size)
  })
  return { length, root: { Data: file.marshal(), Links: dagPb.decode(block).Links } }
}

/**
 * Reads `content` for as long as it matches the stored file. Returns undefined if both are equal. Otherwise returns all
 * of the content, with the part that was already read taken from the stored file.
 */
async function unlessEqual (content: Chunks, stored: StoredEntry, length: bigint): Promise<Chunks | undefined> {
  const { cid, blockGet, signal } = stored
  const read = (end: bigint) => fileContent({ cid, size: length }, { start: 0n, end }, blockGet, { signal })
  const [uploaded, expected] = [content[Symbol.asyncIterator](), read(length)]
  let [matched, pending, ahead]: [bigint, Uint8Array, Uint8Array] = [0n, new Uint8Array(), new Uint8Array()]
  try {
    for (;;) {
      if (pending.length === 0) {
        const next = await uploaded.next()
        if (next.done === true && matched === length) return undefined
        if (next.done === true) break
        pending = next.value
      } else if (ahead.length === 0) {
        // An unreadable block counts as a difference, so that a damaged file can be replaced.
        const next = await expected.next().catch(() => undefined)
        if (next?.done !== false) break
        ahead = next.value
      } else {
        const count = Math.min(pending.length, ahead.length)
        if (compareBytes(pending.subarray(0, count), ahead.subarray(0, count)) !== 0) break
        matched += BigInt(count)
        pending = pending.subarray(count)
        ahead = ahead.subarray(count)
      }
    }
  } finally {
    await expected.return(undefined)
  }
  return (async function* () {
    if (matched > 0n) yield* read(matched)
    yield pending
    yield* { [Symbol.asyncIterator]: () => uploaded }
  })()
}

/**
 * Stores a root with `attributes` above the blocks of `stored`, if that file has the bytes of `content`. Otherwise
 * returns the content, which the caller must import.
 */
export async function reuseFile (
  content: Chunks,
  attributes: Uint8Array,
  stored: StoredEntry,
  { put, cidOf, chunker }: Pick<FileImport, 'put' | 'cidOf'> & { readonly chunker?: string | undefined }
): Promise<Linked | Chunks> {
  const reusable = await openReusable(stored, chunker).catch(() => undefined)
  if (reusable === undefined) return content
  const different = await unlessEqual(content, stored, reusable.length)
  if (different !== undefined) return different
  const { Data = new Uint8Array(), Links } = reusable.root
  const bytes = dagPb.encode({ Data: concat([Data, attributes]), Links })
  const cid = await cidOf(dagPb.code, bytes)
  await put({ cid, bytes })
  return { cid, size: Links.reduce((size, { Tsize = 0 }) => size + Tsize, bytes.length) }
}
