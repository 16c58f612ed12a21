/**
 * Computes the store writes that merging blocks requires. For each affected key, they update the key's record and its
 * CRDT metadata.
 */
import type { StoreOperation } from '../../../base/store/store.ts'
import type { KeyChange } from '../../crdt/merge.ts'
import type { LiveElement } from '../../crdt/set.ts'
import { type ItemChange, recordEffects } from '../../records/effects.ts'
import type { KeyRecord } from '../../records/record.ts'
import type { View } from '../../records/view.ts'
import { encodeElement } from './elements.ts'
import type { Layout } from './layout.ts'

export interface Effects<T> {
  readonly operations: StoreOperation[]
  readonly changes: Array<ItemChange<T>>
  /** Change in the number of listed items. */
  items: number
  /** Change in the number of early tombstones, which are deletions that arrived before the value they delete. */
  early: number
}

export interface ChangeContext<T extends object> {
  readonly view: View<T>
  readonly layout: Layout
  readonly records: ReadonlyMap<string, KeyRecord>
  /**
   * IDs of the blocks being merged. A value from one of these blocks is reported as a change even if it equals the
   * key's previous value.
   */
  readonly merged: ReadonlySet<string>
}

export const noEffects = <T>(): Effects<T> => ({ operations: [], changes: [], items: 0, early: 0 })

/** Adds the effects of one key's change to `effects`. */
export function applyChange<T extends object> (
  effects: Effects<T>,
  key: string,
  { before, after }: KeyChange,
  { view, layout, records, merged }: ChangeContext<T>
): void {
  diffElements(effects.operations, key, before.others, after.others, layout)
  diffTombstones(effects, key, before.early, after.early, layout)
  const { winner } = after
  const { operations, count, change } = recordEffects(view, layout, {
    key,
    before: records.get(key),
    after: winner && { winner, others: after.unread + after.others.length }
  })
  effects.operations.push(...operations)
  effects.items += count
  if (change !== undefined && (change.isChanged || (winner !== undefined && merged.has(winner.id)))) {
    effects.changes.push(change)
  }
}

function diffElements (
  operations: StoreOperation[],
  key: string,
  before: readonly LiveElement[],
  after: readonly LiveElement[],
  layout: Layout
): void {
  if (before === after) return
  const kept = new Set(after.map(({ id }) => id))
  const had = new Set(before.map(({ id }) => id))
  for (const { id } of before) if (!kept.has(id)) operations.push({ type: 'del', key: layout.element(key, id) })
  for (const element of after) {
    if (had.has(element.id)) continue
    operations.push({ type: 'put', key: layout.element(key, element.id), value: encodeElement(element) })
  }
}

function diffTombstones (
  effects: Pick<Effects<unknown>, 'operations' | 'early'>,
  key: string,
  before: ReadonlySet<string>,
  after: ReadonlySet<string>,
  layout: Layout
): void {
  for (const id of before) {
    if (after.has(id)) continue
    effects.operations.push({ type: 'del', key: layout.tombstone(key, id) })
    effects.early--
  }
  for (const id of after) {
    if (before.has(id)) continue
    effects.operations.push({ type: 'put', key: layout.tombstone(key, id), value: new Uint8Array(0) })
    effects.early++
  }
}
