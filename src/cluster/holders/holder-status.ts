/** Types for requesting the statuses of many pins from a holder. Peer IDs and CIDs are strings. */
import type { AbortOptions } from '../../base/component.ts'
import type { PinJson } from '../../model/pin/pin-json.ts'
import type { TrackerStatus } from '../../model/pin/status.ts'

/** A holder's status for one pin. The allocations and timestamp are those in the holder's own pinset. */
export interface HolderStatus extends Pick<PinJson, 'cid' | 'allocations' | 'timestamp'> {
  readonly status: TrackerStatus
  /** True if the holder lacks the content because of a full disk or storage budget. */
  readonly outOfSpace: boolean
  /** With the status `pinning`, a number that grows while the transfer makes progress. */
  readonly progress?: number | undefined
}

/**
 * The result of a status request:
 * - A list of statuses. `isPartial` is set if the response broke off or was too long.
 * - `refused` if the peer refused the request.
 * - `silent` after a timeout or any other error.
 */
export type StatusResponse = (readonly HolderStatus[] & { readonly isPartial?: boolean }) | 'refused' | 'silent'

export interface StatusRequests {
  /**
   * Requests the statuses of the pins that a peer should hold but lacks. With `withSkipped`, this includes the pins
   * with replication factor -1 that the peer has skipped because they exceed its storage budget. Must time out within
   * 30 s.
   */
  unfinished: (peer: string, options: AbortOptions, withSkipped?: boolean) => Promise<StatusResponse>
  /** Requests a peer's status for these CIDs. Must time out within 30 s. */
  statuses: (peer: string, cids: readonly string[], options: AbortOptions) => Promise<StatusResponse>
}
