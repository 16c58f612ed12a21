/** Makes the local IPFS match the pinset and owns the status of each pin here. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Startable } from '../component.ts'
import type { PinInfo } from '../pin/pin-info.ts'
import type { Pin } from '../pin/pin.ts'
import type { PinRange } from '../pin/selection.ts'
import type { StatusText } from '../pin/status-text.ts'
import type { StatusFilter } from '../pin/status.ts'

export interface PinProgress {
  readonly cid: CID
  readonly blocks: number
  readonly bytes?: number | undefined
  /** Bytes in all, where the root's links say so. */
  readonly totalBytes?: number | undefined
}

/** Content that a peer keeps although its pin is now allocated to others, because too few of them confirm a replica. */
export interface RetainedCopy {
  readonly cid: CID
  /** The number of confirmed replicas, and the state of each other holder. */
  readonly reason: string
}

export interface RecoverOptions extends AbortOptions {
  /** Leave alone what failed at this time (unix ms) or later. @default nothing */
  failedBefore?: number | undefined
}

export interface PinTracker extends Startable {
  /**
   * The pinset holds this pin now: pin it here, or unpin it when it is allocated elsewhere. Idempotent; returns once
   * queued.
   */
  track: (pin: Pin) => void
  /** The pinset no longer holds it. */
  untrack: (cid: CID) => void
  status: (cid: CID, options?: AbortOptions) => Promise<PinInfo>
  /** Everything matching the filter, in the order in which the pinset lists. */
  statusAll: (filter: StatusFilter, options?: AbortOptions) => AsyncIterable<PinInfo>
  /** The same as JSON texts, in chunks: for listings of millions. */
  statusTexts: (filter: StatusFilter, options?: PinRange & AbortOptions) => AsyncIterable<readonly StatusText[]>
  /** Re-queues one pin in error or unexpectedly unpinned and returns the status after that. */
  recover: (cid: CID, options?: AbortOptions) => Promise<PinInfo>
  /** Re-queues all of them; yields only what was re-queued. */
  recoverAll: (options?: RecoverOptions) => AsyncIterable<PinInfo>
  retained: () => Iterable<RetainedCopy>
  /** Unpins a retained copy, even if no other peer has the content. Returns false if the CID is not retained. */
  release: (cid: CID, options?: AbortOptions) => Promise<boolean>
  /** Operations waiting to pin. */
  pinQueueSize: () => number
  /** Bytes that this peer's storage budget still has for what others allocate to it; undefined where it has none. */
  budgetLeft: () => number | undefined
  /** Operation counts for gauges. */
  counts: () => { readonly pinQueued: number, readonly pinning: number, readonly pinError: number }
  /** When the oldest waiting pin began to wait, in unix ms; undefined where none waits. */
  oldestQueued: () => number | undefined
  /** Called when the status of a pin here changes or it makes progress; returns the way to stop listening. */
  onChange: (listener: (info: PinInfo, progress?: PinProgress) => void) => () => void
}
