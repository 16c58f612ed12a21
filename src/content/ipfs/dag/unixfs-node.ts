/** Decodes a block as a UnixFS node. A block that is not UnixFS is treated as a file containing the block's bytes. */
import type { BinaryReader } from '@bufbuild/protobuf/wire'
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import type { CID } from 'multiformats/cid'
import { nameOfBytes } from '../../../base/encoding/file-names.ts'
import { readMessage } from '../../../base/encoding/protobuf.ts'
import { DecodeError } from '../../../base/errors.ts'

/** A part of a file: the DAG at `cid` holds `size` bytes of the content. */
export interface FilePart {
  readonly cid: CID
  readonly size: bigint
}
export interface FolderLink {
  /** The entry's name. Bytes that are not valid UTF-8 are preserved as described in `encoding/file-names.ts`. */
  readonly name: string
  readonly cid: CID
  /** Cumulative size of the linked DAG. */
  readonly size: bigint
}

/** Optional UnixFS metadata. A property is absent if the node does not store it. */
export interface FileMetadata {
  /** POSIX permission bits, including setuid, setgid and sticky. */
  readonly mode?: number | undefined
  /** Modification time in Unix seconds, with a fraction. */
  readonly mtime?: number | undefined
}

export type UnixFsNode =
  & { readonly metadata?: FileMetadata }
  & (
    | { readonly kind: 'raw', readonly bytes: Uint8Array }
    | { readonly kind: 'file', readonly size: bigint, readonly bytes: Uint8Array, readonly parts: readonly FilePart[] }
    | { readonly kind: 'directory', readonly links: readonly FolderLink[] }
    /**
     * A HAMT node. Link names start with `prefixLength` hex digits; a name with only the prefix links to a child shard.
     */
    | {
      readonly kind: 'shard',
      readonly fanout: bigint,
      readonly prefixLength: number,
      readonly links: readonly FolderLink[]
    }
    | { readonly kind: 'symlink', readonly target: string }
  )

/** Reads every occurrence of a protobuf field. The message must already have been validated by its decoder. */
function fieldValues<T> (message: Uint8Array, field: number, read: (reader: BinaryReader) => T): T[] {
  const values: T[] = []
  readMessage(message, (number, reader) => {
    if (number === field) values.push(read(reader))
  })
  return values
}

const fields = { nodeLinks: 2, linkName: 2, unixFsMode: 7 } as const
const readBytes = (reader: BinaryReader): Uint8Array => reader.bytes()

/**
 * Returns the node's links. Their names are read from the raw block, because `@ipld/dag-pb` replaces invalid UTF-8 and
 * drops a leading U+FEFF.
 */
function linksIn (node: dagPb.PBNode, block: Uint8Array): readonly FolderLink[] {
  const names = fieldValues(block, fields.nodeLinks, readBytes).map((link) =>
    nameOfBytes(fieldValues(link, fields.linkName, readBytes)[0] ?? new Uint8Array())
  )
  return node.Links.map(({ Tsize = 0, Hash }, index) => ({ name: names[index] ?? '', cid: Hash, size: BigInt(Tsize) }))
}

/**
 * Returns the mode and modification time. The mode is read from the raw `data`, because `unixfs.mode` returns a default
 * when no mode is stored. As in kubo, mode 0 is treated as absent.
 */
function metadataOf (data: Uint8Array, { mtime }: UnixFS): FileMetadata {
  const mode = (fieldValues(data, fields.unixFsMode, (reader) => reader.uint32()).at(-1) ?? 0) & 0o7777
  const nanoseconds = mtime?.nsecs ?? 0
  return {
    ...mode === 0 ? {} : { mode },
    ...mtime === undefined || nanoseconds >= 1e9 ? {} : { mtime: Number(mtime.secs) + nanoseconds / 1e9 }
  }
}

function decodeUnixFs (
  cid: CID,
  bytes: Uint8Array
): { readonly node: dagPb.PBNode, readonly unixfs: UnixFS, readonly metadata: FileMetadata } | undefined {
  let node: dagPb.PBNode
  try {
    node = dagPb.decode(bytes)
  } catch (error) {
    throw new DecodeError(`failed to decode block ${cid}`, { cause: error })
  }
  if (node.Data === undefined) return undefined
  try {
    const unixfs = UnixFS.unmarshal(node.Data)
    return { node, unixfs, metadata: metadataOf(node.Data, unixfs) }
  } catch {
    return undefined
  }
}

/** Decodes a block as a UnixFS node. Throws DecodeError if the node is malformed. */
export function unixFsNode (cid: CID, bytes: Uint8Array): UnixFsNode {
  const decoded = cid.code === dagPb.code ? decodeUnixFs(cid, bytes) : undefined
  if (decoded === undefined) return { kind: 'raw', bytes }
  const { node, unixfs, metadata } = decoded
  const links = (): readonly FolderLink[] => {
    try {
      return linksIn(node, bytes)
    } catch (error) {
      throw new DecodeError(`failed to decode block ${cid}`, { cause: error })
    }
  }
  switch (unixfs.type) {
    case 'directory':
      return { kind: 'directory', links: links(), metadata }
    case 'hamt-sharded-directory': {
      const { fanout = 256n } = unixfs
      return { kind: 'shard', fanout, prefixLength: (fanout - 1n).toString(16).length, links: links(), metadata }
    }
    case 'symlink':
      return { kind: 'symlink', target: nameOfBytes(unixfs.data ?? new Uint8Array()), metadata }
    case 'metadata':
      return { kind: 'raw', bytes }
    default:
      return { ...file(cid, node, unixfs), metadata }
  }
}

function file (cid: CID, node: dagPb.PBNode, unixfs: UnixFS): UnixFsNode {
  if (node.Links.length !== unixfs.blockSizes.length) {
    throw new DecodeError(`block ${cid} has different numbers of links and block sizes`)
  }
  const parts = node.Links.map(({ Hash }, index) => ({ cid: Hash, size: unixfs.blockSizes[index] ?? 0n }))
  const bytes = unixfs.data ?? new Uint8Array()
  return { kind: 'file', bytes, parts, size: parts.reduce((size, part) => size + part.size, BigInt(bytes.length)) }
}
