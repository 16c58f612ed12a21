/** The progress of a drain, as the REST API and its client present it. */

/** Identifies the reason why a pin cannot leave a draining peer. */
export type BlockedPinCode =
  | 'awaiting_audit'
  | 'history_gap'
  | 'no_eligible_peer'
  | 'no_other_holder'
  | 'no_other_server'
  | 'no_source'
  | 'not_hashed'
  | 'retained'
  | 'status_refused'
  | 'too_many_failures'

export interface BlockedPin {
  readonly cid: string
  readonly reason: string
  /** The reason in machine-readable form. Undefined if the status comes from pinswarm 0.3.0. */
  readonly code?: BlockedPinCode | undefined
}

/** The progress of the checks that other servers make before the peer's copies are given up. */
export interface Verification {
  readonly pins: number
  readonly checked: number
  /** The bytes that the running checks have read. */
  readonly bytes: number
}

export interface DrainStatus {
  readonly peer: string
  /** True if the peer gets no new pins, and its pins are moved to other peers. */
  readonly draining: boolean
  /** True if the peer is draining, no pin names it, and `unconfirmed` is 0. */
  readonly complete: boolean
  /** True if the peer was removed. With CRDT, it remains a member until it stops. */
  readonly removed?: boolean | undefined
  /** True if the peer responds to requests. */
  readonly online: boolean
  /** The active reconciler. Without one, no pin is moved. */
  readonly reconciler: string | undefined
  /** The number of pins that are allocated to the peer. */
  readonly allocated: number
  /** The number of those pins whose holders are all peers without retention: Go peers, and pinswarm up to 0.2.0. */
  readonly unprotected: number
  /**
   * The number of pins with factor -1 and of retained copies that the peer may hold, and that no other server confirms.
   * Undefined while `allocated` is not 0, because the check needs a request for each of them.
   */
  readonly unconfirmed: number | undefined
  /**
   * True if the drain cannot complete because of a gap in the pinset's history: some changes have been missing for at
   * least the grace period.
   */
  readonly hasGap?: boolean | undefined
  /**
   * True if the pins stay allocated to the peer for now, because the reconciler has only recently become active and
   * removes no replicas yet.
   */
  readonly removalsPaused?: boolean | undefined
  /** Set while other servers hash their copies. The pins that they have not checked yet count as unconfirmed. */
  readonly verification?: Verification | undefined
  /**
   * The number of pins whose other copies are confirmed only by a reported status. Their holders are Go peers or
   * earlier releases, which cannot check blocks.
   */
  readonly statusOnly?: number | undefined
  /**
   * The number of pins that cannot leave the peer at present, including the pins of which no other server confirms a
   * copy.
   */
  readonly blocked: number
  /** The first 100 blocked pins. */
  readonly blockedPins: readonly BlockedPin[]
}
