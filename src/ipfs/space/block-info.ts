/** Finds the sizes and the links of stored blocks without reading file content. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { replacing } from '../../collections/override-methods.ts'
import type { BlockStart, BlockStorage } from '../embedded/block-storage.ts'

/** The protobuf tag of the `Data` field of a DAG-PB node. */
const dataTag = 0x0a

/**
 * Returns true if the `Data` field fills the whole block, which leaves no room for links. These bytes are not verified,
 * but damage to a node with links would have to produce both the tag and the exact length.
 */
export function isPbLeaf ({ size, start }: BlockStart): boolean {
  let length = 0
  for (const [index, byte] of start.subarray(1, 5).entries()) {
    length += (byte & 0x7f) * 128 ** index
    if (byte < 0x80) return start[0] === dataTag && index + 2 + length === size
  }
  return false
}

/** Returns a view of a storage in which DAG-PB leaves are empty. An empty block is a valid node without links. */
export const linksOnly = (storage: BlockStorage): BlockStorage =>
  replacing(storage, {
    get: async (cid) => {
      const found = cid.code === dagPb.code ? await storage.peek?.(cid) : undefined
      return found !== undefined && isPbLeaf(found) ? new Uint8Array() : await storage.get(cid)
    }
  })

/** Returns 0 for a missing block. */
export const storedSize = async (storage: BlockStorage, cid: CID): Promise<number> =>
  (storage.peek === undefined ? (await storage.get(cid))?.length : (await storage.peek(cid))?.size) ?? 0
