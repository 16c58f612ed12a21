/** The replication report of a peer, as the REST API and its client present it. */

/** The states that pings can reveal. An unavailable pin is also under-replicated. */
export const replicationStates = ['under_replicated', 'unavailable'] as const
export type ReplicationState = typeof replicationStates[number]

/**
 * A reason why a report may be wrong:
 * - `starting`: the peer has not run long enough to receive the pings of all other peers.
 * - `isolated`: other servers are known, but none is online, so the peer itself may be cut off.
 * - `syncing`: the peer's pinset may be incomplete.
 */
export const replicationCaveats = ['starting', 'isolated', 'syncing'] as const
export type ReplicationCaveat = typeof replicationCaveats[number]

export interface OfflineHolder {
  readonly id: string
  /** Empty if the name is unknown. */
  readonly name: string
  /** Unix time in ms of its last ping. Undefined if none is recorded. */
  readonly lastSeen: number | undefined
  /** The number of pins allocated to it. Pins with factor -1 have no allocations. */
  readonly pins: number
}

/** A replica counts as healthy if its holder's ping is valid. The content is not checked. */
export interface ReplicationReport {
  /** When the pinset was last scanned, in Unix ms. A scan is skipped if its result cannot have changed. */
  readonly scannedAt: number
  /** The number of pins that need replicas, which excludes meta pins and expired pins. */
  readonly pins: number
  readonly counts: Readonly<Record<ReplicationState, number>>
  /** The number of pins that have been under-replicated for the grace period. */
  readonly overdue: number
  /** In ms. */
  readonly gracePeriod: number
  /** Whether this peer reallocates the pins of lost peers. A follower never does. */
  readonly repinning: 'on' | 'off' | 'follower'
  readonly caveats: readonly ReplicationCaveat[]
  /** The offline peers that pins depend on, those with the most pins first. */
  readonly offline: readonly OfflineHolder[]
}

export interface PinReplication {
  readonly cid: string
  readonly name: string
  /** The number of holders that are online. */
  readonly healthy: number
  /** The number of healthy replicas below which the pin is under-replicated. */
  readonly minimum: number
  /** The allocated peers that are offline. */
  readonly offline: readonly string[]
}
