/** Pure functions on heads, the roots of the DAG: merged blocks that no other merged block links to. */
import type { CID } from 'multiformats/cid'
import { compareBytes } from '../../base/encoding/bytes.ts'
import type { DeltaBlock } from './block.ts'
import { maxPriority } from './limits.ts'

export interface Head {
  readonly cid: CID
  /** The height of the head's block in the DAG, which is also its CRDT priority. */
  readonly height: number
}

/** Heads by block ID. */
export type Heads = ReadonlyMap<string, Head>

/**
 * Returns the new heads after merging `blocks`. `isWanted` must return true for a block that an already merged block
 * links to. Such a block does not become a head.
 */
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
 * Returns the priority for a new block on top of these heads: the highest head's priority plus one, capped at
 * `maxPriority`. Without the cap, one malicious block at the limit would make all later blocks undecodable.
 */
export const nextPriority = (heads: Heads): number =>
  Math.min(maxPriority, 1 + [...heads.values()].reduce((most, { height }) => Math.max(most, height), 0))

/** Sorts heads into the order used in block links and broadcasts. */
export const sortedHeads = (heads: Heads): readonly Head[] =>
  [...heads.values()].sort((one, other) => compareBytes(one.cid.bytes, other.cid.bytes))
