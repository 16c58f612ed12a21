/**
 * Walks from a pin's root to the block at a byte offset. Offsets count a node's own bytes first, followed by the DAGs
 * of its links in order.
 */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { dagSize } from '../../../content/ipfs/dag/dag-size.ts'
import { inlineBlock } from '../../../model/blocks/block.ts'
import type { Block } from '../../../model/blocks/connector.ts'

/**
 * Maximum depth of the walk from the root. An honest peer could not serve a deeper path before the challenge's
 * deadline.
 */
const maxDepth = 64

export interface Reached {
  readonly block: Block
  /** The offset at which the block starts. */
  readonly start: number
  /** True if the block occurs more than once in the pin, because a node on its path links to the same child twice. */
  readonly isRepeated: boolean
}

/**
 * Returns the block at `offset`, or undefined if the pin's declared size is false. `fetch` must return verified blocks.
 */
export async function walkTo (
  root: CID,
  size: number,
  offset: number,
  fetch: (cid: CID) => Promise<Uint8Array>
): Promise<Reached | undefined> {
  let [cid, declared, start, isRepeated] = [root, size, 0, false]
  for (let depth = 0; depth < maxDepth; depth++) {
    const bytes = inlineBlock(cid) ?? await fetch(cid)
    if (dagSize(cid, bytes) !== declared) return undefined
    if (offset < start + bytes.length) return { block: { cid, bytes }, start, isRepeated }
    start += bytes.length
    const { Links: links } = dagPb.decode(bytes)
    for (const { Hash, Tsize = 0 } of links) {
      ;[cid, declared] = [Hash, Tsize]
      if (offset < start + Tsize) break
      start += Tsize
    }
    isRepeated ||= links.filter(({ Hash }) => Hash.equals(cid)).length > 1
  }
  return undefined
}
