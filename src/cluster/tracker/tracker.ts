/** The pin tracker makes the local IPFS match the pinset, and owns the local status of each pin. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Startable } from '../../base/component.ts'
import type { PinInfo } from '../../model/pin/pin-info.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { PinRange } from '../../model/pin/selection.ts'
import type { StatusText } from '../../model/pin/status-text.ts'
import type { StatusFilter } from '../../model/pin/status.ts'

export interface PinProgress {
  readonly cid: CID
  readonly blocks: number
  readonly bytes?: number | undefined
  /** Total size in bytes, if the root block's links state it. */
  readonly totalBytes?: number | undefined
}

/**
 * Content that a peer still stores after its pin has moved to other peers. The peer keeps it until enough of those
 * peers confirm that they store it.
 */
export interface RetainedCopy {
  readonly cid: CID
  /**
   * Explains why the copy is kept: how many replicas are confirmed, and why each of the other allocated peers has not
   * confirmed its replica.
   */
  readonly reason: string
}

export interface RecoverOptions extends AbortOptions {
  /** If set, only pins that failed before this time (Unix ms) are recovered. */
  failedBefore?: number | undefined
}

export interface PinTracker extends Startable {
  /**
   * Handles a new or changed pin: pins it locally, or unpins it if it is allocated elsewhere. Idempotent, and returns
   * once the operation is queued.
   */
  track: (pin: Pin) => void
  /** Handles the removal of a pin from the pinset. */
  untrack: (cid: CID) => void
  status: (cid: CID, options?: AbortOptions) => Promise<PinInfo>
  /** Yields the status of all pins that match the filter, in pinset order. */
  statusAll: (filter: StatusFilter, options?: AbortOptions) => AsyncIterable<PinInfo>
  /** Like `statusAll`, but yields chunks of JSON strings, for listings of millions of pins. */
  statusTexts: (filter: StatusFilter, options?: PinRange & AbortOptions) => AsyncIterable<readonly StatusText[]>
  /** Re-queues a pin if it is in error or unexpectedly unpinned. Returns the pin's resulting status. */
  recover: (cid: CID, options?: AbortOptions) => Promise<PinInfo>
  /** Re-queues all pins that are in error or unexpectedly unpinned, and yields the status of each re-queued pin. */
  recoverAll: (options?: RecoverOptions) => AsyncIterable<PinInfo>
  retained: () => Iterable<RetainedCopy>
  /** Unpins a retained copy, even if no other peer has the content. Returns false if the CID is not retained. */
  release: (cid: CID, options?: AbortOptions) => Promise<boolean>
  /** Returns the number of queued pin operations. */
  pinQueueSize: () => number
  /** Returns the bytes left in the storage budget for new allocations, or undefined if there is no budget. */
  budgetLeft: () => number | undefined
  /** Returns the numbers of queued, running and failed pin operations, for Prometheus gauges. */
  counts: () => { readonly pinQueued: number, readonly pinning: number, readonly pinError: number }
  /** Returns the Unix time in ms at which the oldest queued pin was queued, or undefined if the queue is empty. */
  oldestQueued: () => number | undefined
  /** Calls the listener when a local pin changes status or makes progress. Returns a function that unsubscribes it. */
  onChange: (listener: (info: PinInfo, progress?: PinProgress) => void) => () => void
}
