/**
 * Access to the stored key-value records of a replicated log (CRDT or Raft). Readers such as the pinset build on it.
 */
import type { Store } from '../store/store.ts'
import type { RecordLayout } from './layout.ts'

export interface Records {
  readonly store: Store
  readonly layout: RecordLayout
  /** Returns the number of listed items from a counter, without reading them. */
  readonly count: () => number
  /** Called when a record is unreadable, to trigger a rebuild of that record. Listings skip the record and continue. */
  readonly onDamage: () => void
}
