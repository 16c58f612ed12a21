/** The dependencies that the embedded store passes to garbage collection. */
import type { CID } from 'multiformats/cid'
import type { FingerprintSet } from '../../../../base/collections/fingerprint-set.ts'
import type { AbortOptions } from '../../../../base/component.ts'
import type { AppRecords } from '../app-records.ts'
import type { BlockStorage } from '../block-storage.ts'
import type { GcGuard, Sweep } from '../gc-guard.ts'
import type { PinRecord, PinRecords } from '../pins/pin-records.ts'

export interface GcComponents {
  readonly storage: BlockStorage
  readonly records: PinRecords
  readonly app: AppRecords
  readonly guard: GcGuard
  /**
   * Lists the uploads that may not have been pinned yet. Each is given as the set of its block keys, or as its root.
   */
  readonly uploads: () => Iterable<FingerprintSet | CID>
  /** Returns the roots that are waiting to be pinned. */
  readonly awaited: () => Iterable<CID>
  /**
   * Yields the pins that this peer should store, but that have no pin record yet. `awaited` may omit them, because the
   * tracker may not have queued them yet after a start.
   */
  readonly unrecorded?: ((options: AbortOptions) => AsyncIterable<Root>) | undefined
  /** Returns the maximum depth of a root that is waiting to be pinned. */
  readonly depthOf: (cid: CID, options: AbortOptions) => Promise<number>
  /**
   * Fetches a block that is missing from a pinned DAG, without storing it. Storing it could deadlock, because the write
   * might wait for this garbage collection to free space. The block is stored later, when the pin is repaired.
   */
  readonly fetch: (cid: CID, options: AbortOptions) => Promise<Uint8Array>
  readonly markIncomplete: (cid: CID, reason: string) => Promise<unknown>
  /** Handles damaged blocks and unclaimed blocks (see docs/reference/recovery.md). It is set only on a server. */
  readonly recovery?: GcRecovery | undefined
}

/** The information about earlier damage that a garbage collection needs. */
export interface GcRecovery {
  /** Returns true if the owner has accepted the loss of this block of a pin. */
  readonly isAccepted: (root: CID, block: CID) => boolean
  /**
   * Returns true while garbage collection should wait for a damaged block of unpinned content, because the next read of
   * that block may succeed.
   */
  readonly isAwaited: (block: CID) => boolean
  readonly hasUnclaimed: () => Promise<boolean>
  /**
   * Protects the unclaimed blocks from the sweep. Skips the blocks in `claimed`, which are known to belong to a pin.
   */
  readonly keepUnclaimed: (sweep: Sweep, claimed: FingerprintSet, options: AbortOptions) => Promise<void>
}

export type Root = Pick<PinRecord, 'cid' | 'maxDepth'>
