/**
 * Access to the stored key-value records of a replicated log (CRDT or Raft). Readers such as the pinset build on it.
 */
import type { AbortOptions } from '../../base/component.ts'
import type { Store, StoreOperation } from '../../base/store/store.ts'
import type { ItemChange } from './effects.ts'
import type { RecordLayout } from './layout.ts'

/**
 * A hook that receives item changes, and may add its own operations to the batch that stores them. It is not called
 * while records are rebuilt.
 */
export type Journal<T> = (changes: ReadonlyArray<ItemChange<T>>, batch: StoreOperation[]) => void

/**
 * How changes relate to a replay of history.
 * - `replayed`: they belong to it, and later changes may undo them.
 * - `concurrent`: they are newer than the replay, which is still running.
 * - `current`: they are local, or no replay is running.
 */
export type Timing = 'replayed' | 'concurrent' | 'current'

/** Holds back the effects of a replay until it has reached the present. Calls must not overlap. */
export interface ChangeHolder<T> {
  readonly isHolding: boolean
  /** Loads the changes that an earlier process has held. */
  load: () => Promise<void>
  /** Receives changes before `batch` stores them, and may add to it. Returns the function to call afterwards. */
  record: (changes: ReadonlyArray<ItemChange<T>>, batch: StoreOperation[], timing: Timing) => () => void
  /** Lets the held changes take effect. */
  release: (options: AbortOptions) => Promise<void>
}

export interface Records {
  readonly store: Store
  readonly layout: RecordLayout
  /** Returns the number of listed items from a counter, without reading them. */
  readonly count: () => number
  /** Called when a record is unreadable, to trigger a rebuild of that record. Listings skip the record and continue. */
  readonly onDamage: () => void
}
