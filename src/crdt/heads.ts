/** The roots of the DAG: merged blocks that no merged block links to. Pure. */
import type { CID } from 'multiformats/cid'
import { compareBytes } from '../encoding/bytes.ts'
import type { DeltaBlock } from './block.ts'
import { maxPriority } from './limits.ts'

export interface Head {
  readonly cid: CID
  /** Its block's priority. */
  readonly height: number
}

/** By block id. */
export type Heads = ReadonlyMap<string, Head>

/** The heads after these blocks are merged, by id. `isWanted` tells whether a merged block already links to a block. */
export function advanceHeads (
  heads: Heads,
  blocks: readonly DeltaBlock[],
  idOf: (cid: CID) => string,
  isWanted: (id: string) => boolean
): Heads {
  const next = new Map(heads)
  for (const block of blocks) {
    if (!isWanted(block.id)) next.set(block.id, { cid: block.cid, height: block.delta.priority })
  }
  for (const block of blocks) for (const link of block.links) next.delete(idOf(link))
  return next
}

/**
 * Priority of a new block on top of these heads: one more than the highest. It stops at the limit. Otherwise one hostile
 * block at the limit would make all later blocks unreadable.
 */
export const nextPriority = (heads: Heads): number =>
  Math.min(maxPriority, 1 + [...heads.values()].reduce((most, { height }) => Math.max(most, height), 0))

/** In the order that blocks link them and broadcasts list them. */
export const sortedHeads = (heads: Heads): readonly Head[] =>
  [...heads.values()].sort((one, other) => compareBytes(one.cid.bytes, other.cid.bytes))
