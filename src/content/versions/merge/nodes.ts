/** The trees that comparisons and merges read and build. A stored folder is read only when its entries are needed. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { compareBytes } from '../../../base/encoding/bytes.ts'
import { DecodeError } from '../../../base/errors.ts'
import { inlineBlock } from '../../../model/blocks/block.ts'
import type { EntryAttributes } from '../../adder/adder.ts'
import { attributesIn } from '../../adder/folder-edit.ts'
import type { Linked } from '../../adder/linked.ts'
import { type NameCipher, namesHidden } from '../../encryption/hidden-names.ts'
import { directoryLinks } from '../../ipfs/dag/content-reader.ts'
import { fileContent } from '../../ipfs/dag/file-content.ts'
import type { BlockGet } from '../../ipfs/dag/resolve.ts'
import { type FilePart, type UnixFsNode, unixFsNode } from '../../ipfs/dag/unixfs-node.ts'
import type { VersionRecord } from '../names.ts'

export type Entries = ReadonlyMap<string, TreeNode>

/** A file, a symbolic link or a folder. */
export interface TreeNode {
  /** Nodes with equal CIDs are identical. A folder that exists only in memory has no CID. */
  readonly cid?: CID | undefined
  /** The folder whose mode and modification time a merged folder takes. */
  readonly origin?: TreeNode | undefined
  /** Set for a merged file that has the bytes of `cid`, and the mode of the other side. */
  readonly newMode?: number | undefined
  /** Returns the entries of a folder, or undefined for anything else. */
  readonly entries: () => Promise<Entries | undefined>
}

export const folderOf = (entries: Entries, origin?: TreeNode): TreeNode => ({
  origin: origin?.origin ?? origin,
  entries: async () => await Promise.resolve(entries)
})

/** Returns true if both nodes are missing, or if they are known to be equal without reading them. */
export const isIdentical = (one: TreeNode | undefined, other: TreeNode | undefined): boolean =>
  one === other || (one?.cid?.equals(other?.cid) === true && one.newMode === other?.newMode)

/** Returns the names of the entries of all given folders, sorted. */
export const namesIn = (...folders: ReadonlyArray<Entries | undefined>): readonly string[] =>
  [...new Set(folders.flatMap((entries) => [...entries?.keys() ?? []]))].sort()

/** Returns the node at a normalized path below `root`, or undefined if there is none. */
export async function nodeAt (root: TreeNode | undefined, path: string): Promise<TreeNode | undefined> {
  let node = root
  for (const name of path === '' ? [] : path.split('/')) node = (await node?.entries())?.get(name)
  return node
}

const isEntryName = (name: string): boolean => !/^\.{0,2}$|[/\0]/.test(name)

class InvalidFolderError extends DecodeError {}

/** Like `node.entries()`, but treats a folder with an invalid or repeated entry name as a file. */
export const validEntriesOf = async (node: TreeNode | undefined): Promise<Entries | undefined> =>
  await node?.entries().catch((error: unknown) => {
    if (error instanceof InvalidFolderError) return undefined
    throw error
  })

/** The bytes of a file, or the target of a symbolic link. */
export type StoredContent =
  | { readonly kind: 'symlink', readonly target: string }
  | {
    readonly kind: 'file',
    readonly size: bigint,
    /** The blocks below the root, if they hold all of the bytes. */
    readonly parts: readonly FilePart[] | undefined,
    readonly chunks: () => AsyncGenerator<Uint8Array>
  }

/** Reads the blocks of a version. If its file names are hidden, `cipher` returns their cipher, or rejects without the key. */
export type VersionBlocks = BlockGet & { readonly cipher?: (() => Promise<NameCipher>) | undefined }

/** Returns a reader with which stored nodes have plain names and link targets. */
export const withCipher = (blockGet: BlockGet, cipher: VersionBlocks['cipher']): VersionBlocks =>
  Object.assign<BlockGet, Pick<VersionBlocks, 'cipher'>>(async (...args) => await blockGet(...args), { cipher })

/** An entry of a version. `size` is the size of its blocks. */
export class StoredNode implements TreeNode, Linked {
  readonly cid: CID
  readonly size: number
  readonly blockGet: VersionBlocks
  readonly newMode: number | undefined
  #entries: Promise<Entries | undefined> | undefined
  #mode: number | undefined

  /** `blockGet` must have its own abort signal. */
  constructor ({ cid, size }: Linked, blockGet: VersionBlocks, newMode?: number) {
    this.cid = cid
    this.newMode = newMode
    this.size = size
    this.blockGet = blockGet
  }

  async entries (): Promise<Entries | undefined> {
    return this.cid.code === dagPb.code ? await (this.#entries ??= this.#readEntries()) : undefined
  }

  /** Needs no request once the entries have been read. */
  async mode (): Promise<number | undefined> {
    await validEntriesOf(this)
    return this.newMode ?? this.#mode
  }

  async attributes (): Promise<EntryAttributes> {
    const stored = this.cid.code === dagPb.code ? attributesIn(this.cid, await this.#read(this.cid, {})) : {}
    return this.newMode === undefined ? stored : { ...stored, mode: this.newMode }
  }

  /** Returns undefined for a folder. */
  async content (): Promise<StoredContent | undefined> {
    const node = await this.#decode()
    if (node.kind === 'symlink') {
      return { kind: 'symlink', target: (await this.blockGet.cipher?.())?.decrypt(node.target) ?? node.target }
    }
    if (node.kind !== 'file' && node.kind !== 'raw') return undefined
    const size = node.kind === 'file' ? node.size : BigInt(node.bytes.length)
    return {
      kind: 'file',
      size,
      parts: node.kind === 'file' && node.bytes.length === 0 ? node.parts : undefined,
      chunks: () => fileContent({ cid: this.cid, size }, { start: 0n, end: size }, this.#read, {})
    }
  }

  readonly #read: BlockGet = async (cid, options) => inlineBlock(cid) ?? await this.blockGet(cid, options)

  async #decode (): Promise<UnixFsNode> {
    return unixFsNode(this.cid, await this.#read(this.cid, {}))
  }

  async #readEntries (): Promise<Entries | undefined> {
    const node = await this.#decode()
    this.#mode = node.kind === 'symlink' ? undefined : node.metadata?.mode
    if (node.kind !== 'directory' && node.kind !== 'shard') return undefined
    const [entries, cipher] = [new Map<string, StoredNode>(), await this.blockGet.cipher?.()]
    for await (const { name: stored, cid, size } of directoryLinks(node, this.#read, {})) {
      const name = cipher?.decrypt(stored) ?? stored
      if (entries.has(name) || !isEntryName(name)) {
        throw new InvalidFolderError(`the folder ${this.cid} has an invalid or repeated entry name`)
      }
      entries.set(name, new StoredNode({ cid, size: Number(size) }, this.blockGet))
    }
    return entries
  }
}

/** Returns the mode of a stored entry, or of the one from which a merged folder takes it. */
export async function modeIn (node: TreeNode | undefined): Promise<number | undefined> {
  const stored = node?.origin ?? node
  return stored instanceof StoredNode ? await stored.mode() : undefined
}

/** Returns the top folder or the file of a version. `blockGet` must have its own abort signal. */
export function contentOf (
  { content, size, name = '', nameKey }: Pick<VersionRecord, 'content' | 'size'> & Partial<VersionRecord>,
  blockGet: VersionBlocks
): StoredNode {
  const locked = async () => await Promise.reject(namesHidden(name, 'This needs their key'))
  const isLocked = nameKey !== undefined && blockGet.cipher === undefined
  return new StoredNode({ cid: CID.parse(content), size }, isLocked ? withCipher(blockGet, locked) : blockGet)
}

/** Compares two streams of the same length, and stops at the first difference. */
async function haveSameChunks (one: AsyncGenerator<Uint8Array>, other: AsyncGenerator<Uint8Array>): Promise<boolean> {
  let ahead: Uint8Array = new Uint8Array()
  try {
    for await (const chunk of one) {
      for (let at = 0; at < chunk.length;) {
        if (ahead.length === 0) {
          const next = await other.next()
          if (next.done === true) return false
          ahead = next.value
        }
        const length = Math.min(chunk.length - at, ahead.length)
        if (compareBytes(chunk.subarray(at, at + length), ahead.subarray(0, length)) !== 0) return false
        at += length
        ahead = ahead.subarray(length)
      }
    }
    return true
  } finally {
    await other.return(undefined)
  }
}

/**
 * Returns true if two stored files have the same bytes, or two symbolic links the same target, whatever their modes,
 * times and layouts are. Downloads the bytes only if the root blocks do not decide.
 */
export async function haveSameStoredBytes (one: TreeNode, other: TreeNode): Promise<boolean> {
  if (!(one instanceof StoredNode) || !(other instanceof StoredNode)) return false
  const [a, b] = await Promise.all([one.content(), other.content()])
  if (a?.kind === 'symlink' && b?.kind === 'symlink') return a.target === b.target
  if (a?.kind !== 'file' || b?.kind !== 'file' || a.size !== b.size) return false
  const hasSameParts = a.parts?.length === b.parts?.length
    && a.parts?.every(({ cid }, at) => cid.equals(b.parts?.[at]?.cid)) === true
  return hasSameParts || await haveSameChunks(a.chunks(), b.chunks())
}
