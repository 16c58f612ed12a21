/** The outline of a UnixFS node has what the gateway needs to resolve a path and to build headers, but no content. */
import { CID } from 'multiformats/cid'
import { concat } from '../../base/encoding/bytes.ts'
import { fileContent } from '../../content/ipfs/dag/file-content.ts'
import type { Folder } from '../../content/ipfs/dag/resolve.ts'
import type { FolderLink, UnixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import { unixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import type { Seekable } from '../http/representation.ts'
import type { ValueKind } from './content-cache.ts'
import type { Read } from './reader.ts'

export interface FileOutline {
  readonly kind: 'file'
  readonly size: bigint
}

export type Outline =
  | FileOutline
  | { readonly kind: 'symlink', readonly target: string }
  | { readonly kind: 'folder', readonly folder: IndexedFolder }

/** The estimated bytes for a name in a map, without its characters. */
const entryOverhead = 64

/** The links of a folder node by name. The CIDs are packed, because a CID object takes ten times the memory. */
class IndexedFolder implements Folder {
  readonly fanout: bigint | undefined
  /** The estimated memory, in bytes. */
  readonly size: number
  readonly #offsets = new Map<string, number>()
  readonly #cids: Uint8Array

  constructor (links: readonly FolderLink[], fanout?: bigint) {
    let [offset, size] = [0, 0]
    for (const { name, cid } of links) {
      if (!this.#offsets.has(name)) this.#offsets.set(name, offset)
      offset += cid.bytes.length
      size += entryOverhead + 2 * name.length
    }
    // Add an empty part, because `concat` would return a single part as it is, which may be a view of the block.
    this.#cids = concat([...links.map(({ cid }) => cid.bytes), new Uint8Array()])
    this.fanout = fanout
    this.size = size + offset
  }

  find (name: string): CID | undefined {
    const offset = this.#offsets.get(name)
    return offset === undefined ? undefined : CID.decodeFirst(this.#cids.subarray(offset))[0]
  }
}

function outlineOf (node: UnixFsNode): Outline {
  switch (node.kind) {
    case 'directory':
      return { kind: 'folder', folder: new IndexedFolder(node.links) }
    case 'shard':
      return { kind: 'folder', folder: new IndexedFolder(node.links, node.fanout) }
    case 'symlink':
      return { kind: 'symlink', target: node.target }
    default:
      return { kind: 'file', size: node.kind === 'file' ? node.size : BigInt(node.bytes.length) }
  }
}

const outlines: ValueKind<Outline> = {
  name: 'outline',
  sizeOf: (outline) =>
    outline.kind === 'folder' ? outline.folder.size : outline.kind === 'symlink' ? 2 * outline.target.length : 0
}

/** Returns the outline of a block. Throws DecodeError if the node is malformed. */
export const readOutline = async (cid: CID, read: Read): Promise<Outline> =>
  await read.cached(outlines, cid, async () => await read.map(cid, (bytes) => outlineOf(unixFsNode(cid, bytes))))

export interface File extends Seekable {
  readonly cid: CID
}

export const fileAt = (cid: CID, { size }: FileOutline, read: Read): File => ({
  cid,
  size,
  content: ({ offset, length } = { offset: 0n, length: size }) =>
    fileContent({ cid, size }, { start: offset, end: offset + length }, read, {})
})

/** Reads the first `limit` bytes of a file. */
export async function startOf (file: Seekable, limit: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of file.content({ offset: 0n, length: BigInt(limit) })) chunks.push(chunk)
  return concat(chunks)
}
