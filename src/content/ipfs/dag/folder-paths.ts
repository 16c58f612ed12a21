/** Lists the paths below a stored folder. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import { nodeOf } from './dag-walk.ts'
import { pathBelow } from './path-below.ts'
import type { BlockGet } from './resolve.ts'
import { type UnixFsNode, unixFsNode } from './unixfs-node.ts'

export interface StoredPath {
  readonly path: string
  readonly cid: CID
}

/**
 * Returns the path and CID of each link in a directory node, or undefined for any other node. In a sharded directory, a
 * link to another shard gets the path `folder` itself.
 */
export function linkedPaths (node: UnixFsNode, folder: string): readonly StoredPath[] | undefined {
  if (node.kind !== 'directory' && node.kind !== 'shard') return undefined
  return node.links.map(({ name, cid }) => ({
    cid,
    path: pathBelow(folder, name.slice(node.kind === 'shard' ? node.prefixLength : 0))
  }))
}

/**
 * Yields `root` and everything below it, breadth first. All entries of a folder are yielded before any of their blocks
 * is read. If the same folder appears under several paths, its entries are yielded only once. A path is not read if
 * `enters` returns false for it.
 */
export async function* pathsBelow (
  root: StoredPath,
  blockGet: BlockGet,
  { signal, enters = () => true }: AbortOptions & { readonly enters?: (path: string) => boolean }
): AsyncGenerator<StoredPath> {
  const [queue, visited] = [[root], new Set<string>()]
  yield root
  for (const { path, cid } of queue) {
    if (cid.code !== dagPb.code || visited.has(nodeOf(cid)) || !enters(path)) continue
    visited.add(nodeOf(cid))
    for (const entry of linkedPaths(unixFsNode(cid, await blockGet(cid, { signal })), path) ?? []) {
      if (entry.cid.code === dagPb.code) queue.push(entry)
      if (entry.path !== path) yield entry
    }
  }
}
