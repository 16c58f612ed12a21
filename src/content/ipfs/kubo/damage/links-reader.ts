/** Searches a DAG in kubo for known bad blocks, without reading the content of its files. */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import type { CID } from 'multiformats/cid'
import { hasPbLinks, mayHaveLinks } from '../../../../model/blocks/block.ts'
import type { BlockReader } from '../../dag/check-dag.ts'
import { nodeOf } from '../../dag/dag-walk.ts'

/** A link contains a hash of 32 bytes, so a part of a file that adds fewer bytes to its content has no links. */
const maxLeafOverhead = 31

/** Returns the children of a UnixFS file node that are too small to have links. */
function leavesOf (cid: CID, bytes: Uint8Array): readonly CID[] {
  if (!hasPbLinks({ cid, bytes })) return []
  try {
    const { Links, Data = new Uint8Array() } = dagPb.decode(bytes)
    const { blockSizes } = UnixFS.unmarshal(Data)
    return Links.flatMap(({ Hash, Tsize = 0 }, index) => {
      const overhead = Tsize - Number(blockSizes[index] ?? Infinity)
      return Hash.code === dagPb.code && overhead >= 0 && overhead <= maxLeafOverhead ? Hash : []
    })
  } catch {
    return []
  }
}

/** Returns a reader for one walk. It reads only the blocks that may have links, and those for which `isBad` is true. */
export function linksReader (reader: BlockReader, maxDepth: number, isBad: (cid: CID) => boolean): BlockReader {
  const leaves = new Set<string>()
  return {
    get: async (cid, options, depth) => {
      const hasNoLinks = !mayHaveLinks(cid) || leaves.delete(nodeOf(cid)) || depth === maxDepth
      if (hasNoLinks && !isBad(cid)) return true
      const found = await reader.get(cid, options, depth)
      if (found instanceof Uint8Array) { for (const leaf of leavesOf(cid, found)) leaves.add(nodeOf(leaf)) }
      return found
    }
  }
}
