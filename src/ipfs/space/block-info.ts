/** Finds the sizes and the links of stored blocks without reading file content. */
import type { CID } from 'multiformats/cid'
import type { BlockStorage } from '../embedded/block-storage.ts'

/** The protobuf tag of the `Data` field of a DAG-PB node. */
const dataTag = 0x0a

/**
 * Returns true if the `Data` field fills the whole block, which leaves no room for links. It needs only the first 5
 * bytes. If they are unverified, damage to a node with links would have to produce both the tag and the exact length.
 */
export function isPbLeaf (start: Uint8Array, size = start.length): boolean {
  let length = 0
  for (const [index, byte] of start.subarray(1, 5).entries()) {
    length += (byte & 0x7f) * 128 ** index
    if (byte < 0x80) return start[0] === dataTag && index + 2 + length === size
  }
  return false
}

/** Returns 0 for a missing block. */
export const storedSize = async (storage: BlockStorage, cid: CID): Promise<number> =>
  (storage.peek === undefined ? (await storage.get(cid))?.length : (await storage.peek(cid))?.size) ?? 0
