/** Lists the files and folders below a root, without the chunks of the files. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { inlineBlock, linksOf, mayHaveLinks } from '../../../model/blocks/block.ts'
import { nodeOf } from './dag-walk.ts'
import { unixFsNode } from './unixfs-node.ts'

/** Returns the links of a block, except for those from a file to its chunks. An invalid block has none. */
export function entryLinks (cid: CID, bytes: Uint8Array): readonly CID[] {
  try {
    return cid.code === dagPb.code && unixFsNode(cid, bytes).kind === 'file' ? [] : linksOf(cid, bytes)
  } catch {
    return []
  }
}

/**
 * Yields the entries of each folder below `root`, one folder at a time. The nodes of a sharded folder, and those of a
 * DAG that is not UnixFS, count as entries too. `get` returns undefined for a block that is to be skipped.
 */
export async function* entriesBelow (
  root: CID,
  get: (cid: CID) => Promise<Uint8Array | undefined>
): AsyncGenerator<readonly CID[]> {
  const opened = new Set<string>()
  const stack = [root]
  for (let cid = stack.pop(); cid !== undefined; cid = stack.pop()) {
    if (!mayHaveLinks(cid) || opened.has(nodeOf(cid))) continue
    const bytes = inlineBlock(cid) ?? await get(cid)
    const links = bytes === undefined ? [] : entryLinks(cid, bytes)
    if (links.length === 0) continue
    opened.add(nodeOf(cid))
    for (const link of links) stack.push(link)
    yield links
  }
}
