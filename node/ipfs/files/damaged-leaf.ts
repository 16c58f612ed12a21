/** Recognizes a DAG-PB leaf from its damaged bytes, because block files have no index that records the leaves. */
import { varint } from 'multiformats'
import type { CID } from 'multiformats/cid'
import { isPbLeaf, matchesCid } from '../../../src/model/blocks/block.ts'

/** Returns a copy that starts like a DAG-PB leaf of the same size. */
function withLeafPrefix (bytes: Uint8Array): Uint8Array {
  const copy = bytes.slice()
  const length = [2, 3, 4, 5].map((prefix) => bytes.length - prefix)
    .find((rest) => rest >= 0 && 1 + varint.encodingLength(rest) + rest === bytes.length)
  if (length !== undefined) varint.encodeTo(length, copy.fill(0x0a, 0, 1), 1)
  return copy
}

/**
 * Returns true if the damaged bytes belong to a DAG-PB leaf. If the damage is in the first bytes, replacing them with
 * the prefix of a leaf makes the hash match.
 */
export const isDamagedLeaf = async (cid: CID, bytes: Uint8Array): Promise<boolean> =>
  isPbLeaf(bytes) || await matchesCid(cid, withLeafPrefix(bytes))
