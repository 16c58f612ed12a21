/** Hashes local content as the server would, and finds its differences from a stored folder. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { setImmediate } from 'node:timers/promises'
import { cidMaker } from '../../../../src/adder/cid-maker.ts'
import { type Linked, type PutBlock, putDirectory } from '../../../../src/adder/directory.ts'
import type { Folder } from '../../../../src/adder/tree.ts'
import { UnixFsImport } from '../../../../src/adder/unixfs-import.ts'
import { directoryLinks } from '../../../../src/ipfs/dag/content-reader.ts'
import type { BlockGet } from '../../../../src/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../../../src/ipfs/dag/unixfs-node.ts'
import { importOptions } from '../../../../src/names/import-options.ts'
import { chunksOf } from '../upload/files.ts'
import type { LocalContent, Selection } from './local-content.ts'

interface HashedNode extends Linked {
  /** The entries of a folder. */
  readonly children?: ReadonlyMap<string, HashedNode>
}

export interface HashedContent {
  readonly root: HashedNode
  /** The blocks of all folders, by CID. A large folder has thousands, and shares most with its previous version. */
  readonly folderBlocks: ReadonlyMap<string, Uint8Array>
}

export interface Differences {
  readonly remove: readonly string[]
  readonly upload: Selection
}

const cidOf = cidMaker(importOptions)

async function hashFolder (folder: Folder, put: PutBlock): Promise<HashedNode> {
  const children = new Map<string, HashedNode>()
  for (const [name, entry] of folder) children.set(name, entry instanceof Map ? await hashFolder(entry, put) : entry)
  return { ...await putDirectory(children, put, cidOf), children }
}

/** Reads all of the content. `onProgress` receives the number of bytes that have been hashed. */
export async function hashContent (
  content: LocalContent,
  signal: AbortSignal,
  onProgress?: (bytes: number) => void
): Promise<HashedContent> {
  let [bytes, blocks] = [0, 0]
  const files = new UnixFsImport(importOptions, (block) => {
    signal.throwIfAborted()
    onProgress?.(bytes += block.bytes.length)
    // Small files are read synchronously, so Ctrl-C is noticed only if the event loop gets a turn.
    return ++blocks % 256 === 0 ? setImmediate() : undefined
  }, () => undefined)
  const top: Folder = new Map()
  const [folders, folderBlocks] = [new Map([['', top]]), new Map<string, Uint8Array>()]
  for await (const entry of content.entries()) {
    const node: Linked | Folder = entry.kind === 'directory'
      ? new Map()
      : await files.file(entry.kind === 'file' ? { ...entry, content: chunksOf(entry.content) } : entry)
    if (node instanceof Map) folders.set(`${entry.path}/`, node)
    else if (content.kind === 'file') return { root: node, folderBlocks }
    const nameStart = entry.path.lastIndexOf('/') + 1
    folders.get(entry.path.slice(0, nameStart))?.set(entry.path.slice(nameStart), node)
  }
  return {
    root: await hashFolder(top, (block) => void folderBlocks.set(block.cid.toString(), block.bytes)),
    folderBlocks
  }
}

/** Returns the entries of a stored folder. Returns undefined for anything else, and if paths cannot address them all. */
async function storedEntries (cid: CID, blockGet: BlockGet): Promise<ReadonlyMap<string, CID> | undefined> {
  const node = cid.code === dagPb.code ? unixFsNode(cid, await blockGet(cid, {})) : undefined
  if (node?.kind !== 'directory' && node?.kind !== 'shard') return undefined
  const entries = new Map<string, CID>()
  for await (const link of directoryLinks(node, blockGet, {})) {
    if (entries.has(link.name) || /^\.{0,2}$|[/\0]/.test(link.name)) return undefined
    entries.set(link.name, link.cid)
  }
  return entries
}

/**
 * Returns the edit that turns the stored content into the local one, or undefined if no edit can. Only the stored
 * folders that differ are read.
 */
export async function differencesFrom (
  stored: CID,
  { root, folderBlocks }: HashedContent,
  download: BlockGet
): Promise<Differences | undefined> {
  const [remove, upload] = [[] as string[], new Set<string>()]
  const blockGet: BlockGet = async (cid, options) => folderBlocks.get(cid.toString()) ?? await download(cid, options)

  /** Returns true if `before` is a folder that can be edited, and false if it must be replaced as a whole. */
  async function compare (prefix: string, { children }: HashedNode, before: CID | undefined): Promise<boolean> {
    if (children === undefined) return false
    const entries = before && await storedEntries(before, blockGet)
    for (const name of entries?.keys() ?? []) if (!children.has(name)) remove.push(prefix + name)
    for (const [name, child] of children) {
      const old = entries?.get(name)
      if (child.cid.equals(old)) continue
      upload.add(prefix + name)
      if (!await compare(`${prefix}${name}/`, child, old) && old !== undefined) remove.push(prefix + name)
    }
    return entries !== undefined
  }
  return root.cid.equals(stored) || await compare('', root, stored) ? { remove, upload } : undefined
}
