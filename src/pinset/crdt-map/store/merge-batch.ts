/** Computes the store batch that merges blocks, without writing it. */
import type { CID } from 'multiformats/cid'
import type { StoreOperation } from '../../../base/store/store.ts'
import type { DeltaBlock } from '../../crdt/block.ts'
import { advanceHeads } from '../../crdt/heads.ts'
import { type KeyChange, mergeBlocks, parentsFirst } from '../../crdt/merge.ts'
import { multihashKey } from '../../crdt/names.ts'
import { liveIdsOf } from '../../crdt/set.ts'
import { orderOperations } from './block-order.ts'
import { applyChange, type Effects, noEffects } from './effects.ts'
import type { MapStorage } from './format.ts'
import { type KnownBlocks, newlyMissing } from './missing.ts'
import { type KeyReads, mergedAmong } from './reads.ts'
import { type MapState, stateOperation } from './state.ts'

/** Maximum number of delta entries per batch, unless a single block has more. */
const maxBatchEntries = 4000

export interface MergeBatch<T> extends Pick<Effects<T>, 'operations' | 'changes'> {
  /** The state after the batch. */
  readonly state: MapState
  /** Blocks that are newly known to be missing. */
  readonly missing: ReadonlyMap<string, CID>
  readonly keys: ReadonlyMap<string, KeyChange>
}

/** Splits the blocks, parents first, into groups that each fit into one batch. */
export function* mergeGroups (blocks: readonly DeltaBlock[]): Generator<readonly DeltaBlock[]> {
  let group: DeltaBlock[] = []
  let entries = 0
  for (const block of parentsFirst(blocks)) {
    const size = block.delta.elements.length + block.delta.tombstones.length
    if (group.length > 0 && entries + size > maxBatchEntries) {
      yield group
      group = []
      entries = 0
    }
    group.push(block)
    entries += size
  }
  if (group.length > 0) yield group
}

export async function mergeBatch<T extends object> (
  storage: MapStorage<T>,
  known: KnownBlocks,
  blocks: readonly DeltaBlock[],
  { states, records }: KeyReads
): Promise<MergeBatch<T>> {
  const { reads, layout, state: before, wanted } = known
  const ids = new Set(blocks.map(({ id }) => id))
  // Find out whether the block that each tombstone refers to is already merged. If it is, the tombstone removes the
  // block's element now. If it is not, the tombstone must be stored until the block arrives.
  const live = new Set([...states.values()].flatMap(liveIdsOf))
  const named = blocks.flatMap(({ delta }) => delta.tombstones.map(({ id }) => id)).filter((id) => !ids.has(id))
  const merged = await mergedAmong(reads, layout, named, (id) => live.has(id))
  const effects = noEffects<T>()
  const context = { ...storage, records, merged: ids }
  const keys = mergeBlocks(states, blocks, (id) => merged.has(id))
  for (const [key, change] of keys) applyChange(effects, key, change, context)
  const missing = await newlyMissing(known, blocks, ids)
  const state: MapState = {
    heads: advanceHeads(before.heads, blocks, multihashKey, (id) => wanted.has(id)),
    items: before.items + effects.items,
    early: before.early + effects.early,
    blocks: before.blocks + blocks.length
  }
  const operations: StoreOperation[] = effects.operations
  for (const block of blocks) {
    operations.push({ type: 'put', key: layout.block(block.id), value: block.bytes })
    if (wanted.has(block.id)) operations.push({ type: 'del', key: layout.want(block.id) })
  }
  for (const [id, cid] of missing) operations.push({ type: 'put', key: layout.want(id), value: cid.bytes })
  operations.push(...orderOperations(layout, blocks), stateOperation(layout, state))
  return { operations, state, missing, keys, changes: effects.changes }
}
