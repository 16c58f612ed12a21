/** Computes the cumulative size of a block and its descendants in bytes, from the sizes that its links declare. */
import * as dagPb from '@ipld/dag-pb'
import { hasPbLinks } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'

export function linkedSize ({ cid, bytes }: Block): bigint {
  if (!hasPbLinks({ cid, bytes })) return BigInt(bytes.length)
  try {
    return dagPb.decode(bytes).Links.reduce((size, { Tsize }) => size + BigInt(Tsize ?? 0), BigInt(bytes.length))
  } catch {
    // If the block cannot be decoded, return its own size instead of throwing, because the size is only a hint. The
    // peer that receives the block decides how to handle it.
    return BigInt(bytes.length)
  }
}
