/**
 * Determines whether a damaged block is a DAG-PB leaf. Only its bytes can show this, because a store with block files
 * has no index that records which blocks are leaves.
 */
import { varint } from 'multiformats'
import type { CID } from 'multiformats/cid'
import { isPbLeaf, matchesCid } from '../../../src/model/blocks/block.ts'

/** Returns a copy of `bytes` whose first bytes are replaced with the prefix that a DAG-PB leaf of this size has. */
function withLeafPrefix (bytes: Uint8Array): Uint8Array {
  const copy = bytes.slice()
  const length = [2, 3, 4, 5].map((prefix) => bytes.length - prefix)
    .find((rest) => rest >= 0 && 1 + varint.encodingLength(rest) + rest === bytes.length)
  if (length !== undefined) varint.encodeTo(length, copy.fill(0x0a, 0, 1), 1)
  return copy
}

/**
 * Returns true if the damaged bytes belong to a DAG-PB leaf. A leaf is recognized by its first bytes. In case those are
 * the damaged ones, it also replaces them with the prefix of a leaf, and tests whether the block then matches its CID.
 */
export const isDamagedLeaf = async (cid: CID, bytes: Uint8Array): Promise<boolean> =>
  isPbLeaf(bytes) || await matchesCid(cid, withLeafPrefix(bytes))
