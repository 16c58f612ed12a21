/** A metric is a named value that a peer publishes. It has a weight and an expiry time. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { LagCause, LagState } from '../../model/log-progress.ts'

export interface Metric {
  readonly name: string
  readonly peer: PeerId
  readonly value: string
  /** Unix nanoseconds. */
  readonly expire: bigint
  readonly valid: boolean
  /** Allocator weight, higher is better. */
  readonly weight: bigint
  /** If true, the allocator puts peers with the same value into one partition. */
  readonly partitionable: boolean
  /** Unix nanoseconds, set by the receiver when it stores the metric. */
  readonly receivedAt: bigint
  /** The original `receivedAt` of a metric that was renewed after this process was suspended. @internal */
  readonly arrivedAt?: bigint | undefined
}

/**
 * Names of the alerts that are not caused by an expired metric. The `value` of such an alert describes the peer's
 * problem.
 */
export const problemAlertNames: ReadonlySet<string> = new Set([
  'clock',
  'identity',
  'replication',
  'audit',
  'rewards',
  'untrusted',
  'diverged'
])

/** An alert for a metric that expired without a new value, or for a problem in `problemAlertNames`. */
export interface Alert extends Metric {
  /** Unix time in ms. */
  readonly triggeredAt: number
}

/** Describes how far a peer has got in applying the changes to the pinset. */
export interface LogPosition {
  /**
   * Identifies the pinset that this position refers to. It is needed because clusters with different names can share a
   * secret, and then receive each other's pings.
   */
  readonly log: string
  /** The number of merged CRDT blocks, or the index of the last applied Raft entry. */
  readonly applied: number
  /** The peer's CRDT heads with the greatest height, up to `maxPositionHeads` of them. Empty with Raft. */
  readonly heads: readonly CID[]
}

/**
 * What a server reports about itself, and the others remember while it is offline.
 * - `withdraws`: it writes and applies withdrawals, as servers do since 0.8.0.
 * - `hides`: it reads and writes versions with hidden file names, as servers do since 0.8.0.
 * - `public`: it has a gateway, a node on the public network, or an IPNS key.
 * - `jobs`: it has a job that publishes or syncs.
 * - `portable`: it is often away, as a laptop is.
 */
export const serverTraits = ['withdraws', 'hides', 'public', 'jobs', 'portable'] as const
export type ServerTrait = typeof serverTraits[number]

/** Returns the known traits in a decoded value. */
export const traitsIn = (value: unknown): readonly ServerTrait[] =>
  Array.isArray(value) ? serverTraits.filter((trait) => value.includes(trait)) : []

/** The JSON value of a `ping` metric. Absent fields are unknown. */
export interface PingValue {
  readonly peerName: string
  readonly ipfsId?: PeerId | undefined
  readonly ipfsAddresses: readonly Multiaddr[]
  /**
   * Whether this is a browser tab, which may vanish at any moment. Go neither writes nor reads this field.
   * @default false
   */
  readonly light?: boolean | undefined
  /** Distinguishes this process from others with the same identity. Go neither writes nor reads this field. */
  readonly instance?: string | undefined
  /**
   * The TTL of this ping in ms. It is set only if it differs from the sender's usual TTL. A ping with this field is not
   * used to estimate clock skew. The Go implementation neither writes nor reads this field.
   */
  readonly life?: number | undefined
  /** Whether the peer offers to be the active reconciler. Go neither writes nor reads this field. @default false */
  readonly reconciler?: boolean | undefined
  /** Whether the peer has a storage budget, so that it may lack pins with factor -1. @default false */
  readonly partial?: boolean | undefined
  /** Whether the peer's disk or IPFS node does not work, so that none of its copies can be read. @default false */
  readonly storageFailed?: boolean | undefined
  /** Whether the peer checks its blocks on request, and serves its replication report. @default false */
  readonly verifies?: boolean | undefined
  /** Whether the peer uses kubo, and repairs its copies on request. @default false */
  readonly kubo?: boolean | undefined
  /** The version of the peer's member list, as `<public key> <hash of the list>`. */
  readonly memberList?: string | undefined
  /** The hashed ID of the computer on which the peer runs. */
  readonly host?: string | undefined
  /**
   * How far the peer has got in applying the changes to the pinset. Go peers, tabs and releases up to 0.4.0 report
   * neither this field nor `lag`.
   */
  readonly position?: LogPosition | undefined
  /** Set while the peer lacks changes that another server has applied. */
  readonly lag?: LagState | undefined
  readonly lagCause?: LagCause | undefined
  /** The published names for which the peer signs IPNS records, by address. */
  readonly ipns?: Readonly<Record<string, string>> | undefined
  /** @internal */
  readonly traits?: readonly ServerTrait[] | undefined
}
