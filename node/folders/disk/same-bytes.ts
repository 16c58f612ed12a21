/** Compares a local file with a stored one, whichever chunker, layout and CID version the stored file has. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import type { AbortOptions } from '../../../src/base/component.ts'
import { hasSameChunks } from '../../../src/base/encoding/same-chunks.ts'
import { encodeFile } from '../../../src/content/adder/pb-node.ts'
import type { BlockGet } from '../../../src/content/ipfs/dag/resolve.ts'
import { type FileMetadata, type FilePart, unixFsNode } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { inlineBlock, matchesCid, maxBlockSize } from '../../../src/model/blocks/block.ts'
import { fileError, linkTargetOf, onDisk, statOf } from './files.ts'

export interface CompareOptions extends AbortOptions {
  /** Receives the mode and time of the stored file, and returns false if they make the files differ. */
  readonly matchesMetadata?: ((stored: FileMetadata) => boolean) | undefined
  /** Called with the size of each local part that has been found to match. */
  readonly onBytes?: ((bytes: number) => void) | undefined
}

/** A deeper file counts as different. This bounds the work for a malformed DAG. */
const maxDepth = 64

/** Returns true if the hash proves that a block is a leaf with exactly these bytes, and without a mode or time. */
export async function isLeafOf (cid: CID, bytes: Uint8Array): Promise<boolean> {
  if (cid.code === raw.code) return await matchesCid(cid, bytes)
  return cid.code === dagPb.code
    && (await matchesCid(cid, encodeFile(bytes)) || await matchesCid(cid, encodeFile(bytes, 'raw')))
}

/** Opens a local file for a comparison. Every failure is a FileError. */
export async function openLocal (path: string) {
  const failed = (cause: unknown): never => {
    throw fileError('read', path, cause)
  }
  // Without O_NONBLOCK, opening a FIFO would wait for a writer.
  const file: FileHandle = await open(onDisk(path), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    .catch(failed)
  return {
    /** Returns fewer bytes only at the end of the file. */
    read: async (offset: number, length: number): Promise<Buffer> => {
      const bytes = Buffer.allocUnsafe(length)
      for (let filled = 0; filled < length;) {
        const { bytesRead } = await file.read(bytes, filled, length - filled, offset + filled).catch(failed)
        if (bytesRead === 0) return bytes.subarray(0, filled)
        filled += bytesRead
      }
      return bytes
    },
    stat: async () => await file.stat({ bigint: true }).catch(failed),
    close: async () => await file.close()
  }
}

/** Returns true if the regular file at `path` has these bytes. It stops at the first difference. */
export async function hasContent (path: string, chunks: AsyncIterable<Uint8Array>): Promise<boolean> {
  const { read, stat, close } = await openLocal(path)
  try {
    return (await stat()).isFile()
      && await hasSameChunks(chunks, read, (one, other) => Buffer.compare(one, other) === 0)
  } finally {
    await close()
  }
}

/**
 * Returns true if the regular file at `path` has the bytes of the stored file `cid`. It stops at the first difference,
 * and downloads a leaf only if its CID does not decide. Throws a FileError if the local file cannot be read, which
 * includes a symbolic link.
 */
export async function hasSameBytes (
  path: string,
  cid: CID,
  blockGet: BlockGet,
  { signal, matchesMetadata = () => true, onBytes }: CompareOptions = {}
): Promise<boolean> {
  const { read, stat, close } = await openLocal(path)

  async function matches (part: FilePart, offset: number, depth: number): Promise<boolean> {
    signal?.throwIfAborted()
    const size = Number(part.size)
    const accepts = (metadata: FileMetadata = {}): boolean => depth > 0 || matchesMetadata(metadata)
    const local = size <= maxBlockSize ? await read(offset, size) : undefined
    if (local?.length === size && await isLeafOf(part.cid, local)) {
      onBytes?.(size)
      return accepts()
    }
    if (part.cid.code !== dagPb.code || depth === maxDepth) return false
    const node = unixFsNode(part.cid, inlineBlock(part.cid) ?? await blockGet(part.cid, { signal }))
    if (node.kind !== 'file' || node.size !== part.size || !accepts(node.metadata)) return false
    if (!(await read(offset, node.bytes.length)).equals(node.bytes)) return false
    onBytes?.(node.bytes.length)
    let next = offset + node.bytes.length
    for (const child of node.parts) {
      if (child.size === 0n || !await matches(child, next, depth + 1)) return false
      next += Number(child.size)
    }
    return true
  }

  try {
    const stats = await stat()
    return stats.isFile() && await matches({ cid, size: stats.size }, 0, 0)
  } finally {
    await close()
  }
}

/** Like `hasSameBytes`, but a symbolic link at `path` matches a stored link with the same target. */
export async function matchesStored (
  path: string,
  { cid, blockGet }: { readonly cid: CID, readonly blockGet: BlockGet },
  options: CompareOptions
): Promise<boolean> {
  const stats = statOf(path)
  if (!stats.isSymbolicLink()) return stats.isFile() && await hasSameBytes(path, cid, blockGet, options)
  if (cid.code !== dagPb.code) return false
  const node = unixFsNode(cid, inlineBlock(cid) ?? await blockGet(cid, { signal: options.signal }))
  return node.kind === 'symlink' && node.target === linkTargetOf(path)
    && options.matchesMetadata?.(node.metadata ?? {}) !== false
}
