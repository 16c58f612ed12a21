/** The replication report of a peer, as the REST API and its client present it. */
import type { LagCause } from '../../../model/log-progress.ts'
import type { FileState } from './assessment.ts'

/**
 * A pin can be in several of these states at once:
 * - `under_replicated`: it has fewer healthy replicas than its minimum.
 * - `unavailable`: it has no healthy replica.
 * - `blocked`: it needs another replica, but the reconciler cannot add one.
 * - `unverified`: one of its holders refuses the reconciler's status requests.
 * - `reappeared`: it was probably removed while a reconciler was changing its allocations.
 */
export const replicationStates = ['under_replicated', 'unavailable', 'blocked', 'unverified', 'reappeared'] as const
export type ReplicationState = typeof replicationStates[number]

export const blockedReasons = ['no source', 'no eligible peer', 'too many failed replicas'] as const
export type BlockedReason = typeof blockedReasons[number]

/**
 * A reason why a report may be wrong:
 * - `starting`: the peer has not run long enough to receive the pings of all other peers.
 * - `isolated`: other servers are known, but none is online, so the peer itself may be cut off. It does not apply to
 *   a server that only misses portable servers within their quiet week.
 * - `syncing`: the peer's pinset may be incomplete.
 * - `catching_up`: it lacks changes that another server has applied. This implies `syncing`.
 * - `behind`: it has applied none of those changes for a minute. This implies `syncing`.
 * - `pinset_lost`: its pinset, or that of the contacted peer, has lost changes that no other server has supplied.
 */
export const replicationCaveats = ['starting', 'isolated', 'syncing', 'catching_up', 'behind', 'pinset_lost'] as const
export type ReplicationCaveat = typeof replicationCaveats[number]

/** Returns true if a report or an inventory comes from a peer that lacks changes which another server has applied. */
export const isOutdated = ({ caveats }: Pick<ReplicationReport, 'caveats'>): boolean =>
  caveats.includes('catching_up') || caveats.includes('behind')

export interface NamedPeer {
  readonly id: string
  /** Empty if the name is unknown. */
  readonly name: string
}

/** A peer with a number of pins. */
export interface PeerPins extends NamedPeer {
  readonly pins: number
}

/** `pins` is the number of pins allocated to it. Pins with factor -1 have no allocations. */
export interface OfflineHolder extends PeerPins {
  /** Unix time in ms of its last ping. Undefined if none is recorded. */
  readonly lastSeen: number | undefined
  /** How long it has been down, in ms, as counted toward the grace period. Only a reconciler reports this field. */
  readonly downtime?: number | undefined
  /** True if it is online, but its disk or its IPFS node does not work. */
  readonly storageFailed?: boolean | undefined
  /** True if it is portable, and within its quiet week. */
  readonly away?: boolean | undefined
}

export interface BehindPeer extends NamedPeer {
  /** Set if it cannot write its pinset. */
  readonly cause?: LagCause | undefined
}

/**
 * The numbers of items, as `pinswarm ls` and the inventory count them. A folder is one item, and so is a published name
 * with all its versions, or sharded content with all its parts.
 */
export interface ItemCounts {
  readonly total: number
  readonly states: Readonly<Record<FileState, number>>
  /** The items without a reachable copy, including those whose first copy is being fetched. */
  readonly withoutCopy: number
  /** The safe items that have several copies, but all on one computer. */
  readonly singleHost: number
  /** The items of which no holder is steady. Undefined in the report of a follower, or of a release before 0.7.0. */
  readonly withoutSteadyHolder?: number | undefined
  /** The items at risk that only wait for a portable server. Undefined if there are none. */
  readonly waiting?: number | undefined
  /** On a portable server, the items without a copy that have a holder out of its reach. Undefined if there are none. */
  readonly unreached?: number | undefined
  /** The items with a pin that has been under-replicated for the grace period. */
  readonly overdue: number
  /** The items with a blocked pin. */
  readonly blocked: number
  /** The items with an unverified pin. */
  readonly unverified: number
}

/** Returns the items of a report. A report of an earlier release has only pins, which then stand in for them. */
export function itemsOf ({ items, pins, counts, states, overdue }: ReplicationReport): ItemCounts {
  const { under_replicated: short, unavailable, blocked, unverified } = counts
  return items ?? {
    total: pins,
    states: states ?? { unavailable, at_risk: short - unavailable, unknown: 0, pending: 0, safe: pins - short },
    withoutCopy: unavailable,
    singleHost: 0,
    overdue,
    blocked,
    unverified
  }
}

export interface ReplicationReport {
  /** The active reconciler, if there is one. */
  readonly reconciler: NamedPeer | undefined
  /**
   * How the report was made:
   * - `statuses`: the holders were queried.
   * - `pings`: the holders refuse this peer's requests, so a replica counts as healthy if its holder is online and its
   *   storage works.
   */
  readonly basis: 'statuses' | 'pings'
  /** When the pinset was last scanned, in Unix ms. A scan is skipped if its result cannot have changed. */
  readonly scannedAt: number
  /**
   * The number of pins that need replicas. Expired pins do not count, and the root of sharded content counts only if it
   * has a problem that its shards do not show.
   */
  readonly pins: number
  readonly counts: Readonly<Record<ReplicationState, number>>
  /** The number of pins in each state of the inventory. Undefined in the report of an earlier release. */
  readonly states?: Readonly<Record<FileState, number>> | undefined
  /** Undefined in the report of a release before 0.6.0. */
  readonly items?: ItemCounts | undefined
  /** The number of blocked pins, by reason. */
  readonly blocked: Readonly<Record<BlockedReason, number>>
  /** The number of pins that have been under-replicated for the grace period. */
  readonly overdue: number
  /** The number of under-replicated pins for which a holder has no space, if there are any. */
  readonly outOfSpace?: number | undefined
  /** True if the reconciler has only recently become active, and removes no replicas yet. */
  readonly removalsPaused?: boolean | undefined
  /** In ms. */
  readonly gracePeriod: number
  /** Whether repair is enabled on the peer that made the report. A follower never repairs. */
  readonly repair: 'on' | 'off' | 'follower'
  readonly caveats: readonly ReplicationCaveat[]
  /**
   * The number of pinset changes that have been missing for at least the grace period. While there are any, repair adds
   * replicas but removes none.
   */
  readonly missingChanges?: number | undefined
  /** The offline peers that pins depend on, those with the most pins first. */
  readonly offline: readonly OfflineHolder[]
  /** The servers that have applied none of their missing pinset changes for a minute, if there are any. */
  readonly behind?: readonly BehindPeer[] | undefined
  /** The peers that are fetching replicas that the reconciler has added, with the number of those replicas. */
  readonly transfers: readonly PeerPins[]
  /** The number of pins whose allocations the reconciler is about to change. */
  readonly queued: number
  /** The number of lost replicas that the reconciler has replaced since it started. */
  readonly repaired?: number | undefined
  /** The draining peers, with the number of pins that are still allocated to each. */
  readonly draining: readonly PeerPins[]
}

export interface PinReplication {
  readonly cid: string
  readonly name: string
  /** The number of healthy replicas. */
  readonly healthy: number
  /** The number of healthy replicas below which the pin is under-replicated. */
  readonly minimum: number
  readonly allocations: readonly string[]
  /** The holders that are offline or do not respond, 100 at most. */
  readonly offline: readonly string[]
  /** Set if the pin is blocked. */
  readonly reason?: BlockedReason | undefined
}
