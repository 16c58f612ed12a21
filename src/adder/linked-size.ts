/** Computes the cumulative size of a block and its descendants in bytes, from the sizes that its links declare. */
import * as dagPb from '@ipld/dag-pb'
import { hasPbLinks } from '../ipfs/block.ts'
import type { Block } from '../ipfs/ipfs.ts'

export function linkedSize ({ cid, bytes }: Block): bigint {
  if (!hasPbLinks({ cid, bytes })) return BigInt(bytes.length)
  try {
    return dagPb.decode(bytes).Links.reduce((size, { Tsize }) => size + BigInt(Tsize ?? 0), BigInt(bytes.length))
  } catch {
    // The size is only a hint, so an undecodable block is not an error here. The receiving peer decides how to handle
    // it.
    return BigInt(bytes.length)
  }
}
