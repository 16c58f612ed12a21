/** The way from the root of a pin to one of its bytes. A node covers its own bytes first, and then its links in order. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { inlineBlock } from '../../ipfs/block.ts'
import { dagSize } from '../../ipfs/dag/dag-size.ts'
import type { Block } from '../../ipfs/ipfs.ts'

/** No honest holder could answer for a longer way in time. */
const maxDepth = 64

export interface Reached {
  readonly block: Block
  /** The offset at which it begins. */
  readonly start: number
  /** A node on the way links twice to where the way went on. */
  readonly isRepeated: boolean
}

/** `fetch` gives bytes that hash to the CID. Undefined: the pin is not as large as it says. */
export async function walkTo (
  root: CID,
  size: number,
  offset: number,
  fetch: (cid: CID) => Promise<Uint8Array>
): Promise<Reached | undefined> {
  let [cid, said, start, isRepeated] = [root, size, 0, false]
  for (let depth = 0; depth < maxDepth; depth++) {
    const bytes = inlineBlock(cid) ?? await fetch(cid)
    if (dagSize(cid, bytes) !== said) return undefined
    if (offset < start + bytes.length) return { block: { cid, bytes }, start, isRepeated }
    start += bytes.length
    const { Links: links } = dagPb.decode(bytes)
    for (const { Hash, Tsize = 0 } of links) {
      ;[cid, said] = [Hash, Tsize]
      if (offset < start + Tsize) break
      start += Tsize
    }
    isRepeated ||= links.filter(({ Hash }) => Hash.equals(cid)).length > 1
  }
  return undefined
}
