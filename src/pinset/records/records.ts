/**
 * Access to the stored key-value records of a replicated log (CRDT or Raft). Readers such as the pinset build on it.
 */
import type { Store, StoreOperation } from '../../base/store/store.ts'
import type { ItemChange } from './effects.ts'
import type { RecordLayout } from './layout.ts'

/**
 * A hook that receives item changes, and may add its own operations to the batch that stores them. It is not called
 * while records are rebuilt.
 */
export type Journal<T> = (changes: ReadonlyArray<Omit<ItemChange<T>, 'isChanged'>>, batch: StoreOperation[]) => void

export interface Records<T = never> {
  readonly store: Store
  readonly layout: RecordLayout
  /** Returns the number of listed items from a counter, without reading them. */
  readonly count: () => number
  /** Called when a record is unreadable, to trigger a rebuild of that record. Listings skip the record and continue. */
  readonly onDamage: () => void
  journal?: Journal<T> | undefined
}
