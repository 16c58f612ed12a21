/**
 * Computes the effect of merging several CRDT blocks at once. It takes the current state of each key and returns the
 * changes, without doing any I/O.
 */
import type { DeltaBlock } from './block.ts'
import { keyDeltas, type KeyState, mergeKey, unknownKey } from './set.ts'

export interface KeyChange {
  readonly before: KeyState
  readonly after: KeyState
}

/**
 * Returns the change to each key that results from merging the blocks in order. `states` holds the prior state of those
 * keys, and `isMerged` reports whether a block was merged earlier. None of `blocks` may already be merged.
 */
export function mergeBlocks (
  states: ReadonlyMap<string, KeyState>,
  blocks: readonly DeltaBlock[],
  isMerged: (id: string) => boolean
): ReadonlyMap<string, KeyChange> {
  const changes = new Map<string, KeyChange>()
  const merged = new Set<string>()
  for (const block of blocks) {
    for (const [key, delta] of keyDeltas(block)) {
      const change = changes.get(key)
      const before = change?.before ?? states.get(key) ?? unknownKey
      changes.set(key, {
        before,
        after: mergeKey(change?.after ?? before, delta, (id) => merged.has(id) || isMerged(id))
      })
    }
    merged.add(block.id)
  }
  return changes
}

/** Sorts blocks by ascending priority (DAG height), so that an addition comes before the tombstone that removes it. */
export const parentsFirst = (blocks: readonly DeltaBlock[]): readonly DeltaBlock[] =>
  blocks.toSorted((one, other) => one.delta.priority - other.delta.priority)
