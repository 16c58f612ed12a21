/**
 * Translates a change in the replicated log into store writes. These update the key's record, its index entries and the
 * item count.
 */
import { equals } from 'multiformats/bytes'
import type { StoreOperation } from '../../base/store/store.ts'
import type { RecordLayout } from './layout.ts'
import { encodeRecord, type KeyRecord } from './record.ts'
import type { View } from './view.ts'

export interface RecordChange {
  readonly key: string
  /** The record currently stored for the key, if any. */
  readonly before?: KeyRecord | undefined
  /** The new record, or undefined to remove the key. */
  readonly after?: Omit<KeyRecord, 'part'> | undefined
}

/** A change to one item. */
export interface ItemChange<T> {
  readonly key: string
  /** Undefined if the item was removed. */
  readonly item: T | undefined
  /** The last version of a removed item. */
  readonly removed?: T | undefined
  /** The previous version of a changed item. */
  readonly replaced?: T | undefined
  /** False if the item was written again with the same value, and true otherwise. */
  readonly isChanged: boolean
}

export interface RecordEffects<T> {
  readonly operations: readonly StoreOperation[]
  /** The amount by which the number of items in a listing changes. */
  readonly count: number
  readonly change: ItemChange<T> | undefined
}

const none = { operations: [], count: 0, change: undefined }

/**
 * Computes the store operations for one change. The caller writes them in the same batch as its own state. That state
 * is the blocks and heads for the CRDT, and the applied index for Raft.
 */
export function recordEffects<T extends object> (
  view: View<T>,
  layout: RecordLayout,
  { key, before, after }: RecordChange
): RecordEffects<T> {
  if (after === undefined) return before === undefined ? none : removal(view, layout, key, before)
  const { winner, others } = after
  const put = (part: KeyRecord['part']): StoreOperation => ({
    type: 'put',
    key: layout.record(key),
    value: encodeRecord({ winner, others, part })
  })
  const isSame = before !== undefined && equals(before.winner.value, winner.value)
  if (isSame && before.winner.id === winner.id) {
    const isAsStored = before.others === others && before.winner.greatest === winner.greatest
    return isAsStored ? none : { ...none, operations: [put(before.part)] }
  }
  const item = view.read(key, winner.value)
  const part = isSame ? before.part : item && view.part(item)
  const replaced = isSame ? undefined : itemOf(view, key, before)
  return {
    operations: [put(part), ...isSame ? [] : indexed(view, layout, key, replaced, item)],
    count: countOf(part) - countOf(before?.part),
    // If the value cannot be decoded, report no change. A newer version of pinswarm may have written the value, and
    // reporting it as removed would unpin its content.
    change: item && { key, item, replaced, isChanged: !isSame }
  }
}

const countOf = (part: KeyRecord['part']): number => part === undefined ? 0 : 1

const itemOf = <T extends object>(view: View<T>, key: string, record: KeyRecord | undefined): T | undefined =>
  record?.part === undefined ? undefined : view.read(key, record.winner.value)

function removal<T extends object> (
  view: View<T>,
  layout: RecordLayout,
  key: string,
  before: KeyRecord
): RecordEffects<T> {
  const removed = itemOf(view, key, before)
  return {
    operations: [{ type: 'del', key: layout.record(key) }, ...indexed(view, layout, key, removed, undefined)],
    count: -countOf(before.part),
    change: before.part && { key, item: undefined, removed, isChanged: true }
  }
}

/** Returns the operations that update a key's index entries from the old item to the new one. */
function indexed<T extends object> (
  view: View<T>,
  layout: RecordLayout,
  key: string,
  old: T | undefined,
  item: T | undefined
): readonly StoreOperation[] {
  const left = new Set(old && view.entries(key, old))
  const operations: StoreOperation[] = []
  for (const entry of item === undefined ? [] : view.entries(key, item)) {
    if (!left.delete(entry)) operations.push(entryOperation(layout, entry))
  }
  for (const entry of left) operations.push({ type: 'del', key: layout.indexes + entry })
  return operations
}

export const entryOperation = (layout: RecordLayout, entry: string): StoreOperation => ({
  type: 'put',
  key: layout.indexes + entry,
  value: new Uint8Array(0)
})
