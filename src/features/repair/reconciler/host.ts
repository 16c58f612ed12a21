/**
 * The interface between the reconciler and its peer. Peer IDs and CIDs are strings, and pins are in their stored JSON
 * form, so that a scan of millions of pins does not have to decode them.
 */
import type { AbortOptions, Clock } from '../../../base/component.ts'
import type { StatusRequests } from '../../../cluster/holders/holder-status.ts'
import type { LagState } from '../../../model/log-progress.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import type { ConflictSource } from '../../../pinset/consensus/conflicts.ts'
import type { Excuse } from './assessment.ts'
import type { FileSizes } from './file-sizes.ts'

/**
 * - `steady`: the peer has been observed for long enough, and was nearly always online.
 * - `new`: it has not been observed for long enough.
 * - `unsteady`: it was offline too long, for example every night.
 */
export type Steadiness = 'steady' | 'new' | 'unsteady'

export interface PeerPresence {
  readonly id: string
  /** True if its ping is valid. */
  readonly online: boolean
  /** True for a browser tab. */
  readonly light: boolean
  /** True for a server with a storage budget, which holds only some of the pins with factor -1. */
  readonly partial?: boolean | undefined
  /** True if its ping says that its disk or IPFS node does not work. */
  readonly storageFailed?: boolean | undefined
  /** The ID of its IPFS node. Copies on one node count once. @default a node of its own */
  readonly node?: string | undefined
  /** The hashed ID of its computer, if it announces one. */
  readonly host?: string | undefined
  /** Set if it is online, and lacks changes of the pinset that another server has applied. */
  readonly lag?: LagState | undefined
  /** True if the local peer has just started, and is still waiting for the first ping from the described peer. */
  readonly awaited?: boolean | undefined
  /** True for a trusted portable server, or for the local one if it is portable. */
  readonly portable?: boolean | undefined
  /** Set during its quiet week. */
  readonly excuse?: Excuse | undefined
}

/** A peer as the monitor knows it. An offline peer keeps its last known values. */
export interface PeerFacts extends PeerPresence {
  readonly trusted: boolean
  /** True if its ping announces it as a reconciler candidate. */
  readonly candidate: boolean
  /** True if it passes the allocator's filters, apart from free space. */
  readonly allocatable: boolean
  /** With rewards, whether the peer is admitted. Undefined without rewards. */
  readonly admitted?: boolean | undefined
  /** Its failure domain: the `tag:group` value or, with rewards, the payout address. */
  readonly domain: string
  /** Used space, in bytes, without the part that the store can reclaim. */
  readonly used: number
  /** Free space, in bytes. */
  readonly free: number
}

/** The part of the host that a report based on pings needs. It neither writes nor sends requests. */
export interface ReportHost<Peer extends PeerPresence = PeerPresence> {
  readonly self: string
  /** Lists the pinset in chunks, like `PinsetReader.listed`. */
  pins: (options: AbortOptions) => AsyncIterable<readonly PinJson[]>
  /** Returns all known peers, including this one. */
  peers: () => readonly Peer[]
  readonly clock: Clock
  /** Returns a time in ms that never jumps. Only differences between its values are used. */
  monotonic: () => number
  /** Returns a value that changes whenever the pinset does. */
  pinsetVersion: () => string
  /** Returns whether a peer is usually online. @default 'steady' */
  steadinessOf?: ((peer: string) => Steadiness) | undefined
  /** Returns true while this peer has not run long enough to know all other peers. @default false */
  isStarting?: (() => boolean) | undefined
  /**
   * Returns the pins of the parts of sharded content, with undefined for a part that is not in the pinset. Returns
   * undefined if the list of parts cannot be read.
   */
  partsOf?:
    | ((root: PinJson, options: AbortOptions) => Promise<ReadonlyArray<PinJson | undefined> | undefined>)
    | undefined
  /** Ends the public link of a pin that has reappeared after its removal. */
  withdraw?: ((cid: string, options: AbortOptions) => Promise<void>) | undefined
}

export interface ReconcilerHost extends ReportHost<PeerFacts>, ConflictSource, StatusRequests {
  /** Writes a marked pin without batching. Returns false, and writes nothing, unless `expected` is the stored pin. */
  write: (pin: PinJson, expected: PinJson, options: AbortOptions) => Promise<boolean>
  /** Returns the peers whose newest drain record is set. */
  draining: () => ReadonlySet<string>
  /** Returns true if the configuration lets this peer reconcile: repair is on, and the cluster trusts its writes. */
  mayReconcile: () => boolean
  /** Returns true if the pinset is fully synchronized and the local clock is not ahead. */
  isCurrent: () => boolean
  /**
   * Returns true if `isCurrent` is false only because of a gap in the pinset's history: changes that have been missing
   * for at least the grace period.
   */
  hasGap?: (() => boolean) | undefined
  /** Returns the CIDs of those pins whose content an online server has, whether it is a holder or not. */
  locate?: ((pins: readonly PinJson[], options: AbortOptions) => Promise<ReadonlySet<string>>) | undefined
  /**
   * Asks the holders to check their blocks before the copies of `leaving` are removed. The result `checking` means that
   * the checks are still running, and that the caller must call this method again.
   */
  verify: (
    cid: string,
    holders: readonly string[],
    options: AbortOptions,
    leaving: readonly string[]
  ) => Promise<'confirmed' | 'checking' | 'failed'>
  /**
   * With rewards, returns the audit result for a replica. An `unproven` replica, whose untrusted holder has not passed
   * its latest audit, can be a source but justifies no removal.
   */
  audit?: ((peer: string, cid: string) => 'failed' | 'unproven' | undefined) | undefined
  /** With rewards, returns true if the owner of a peer has declined a pin. For that pin, the peer counts as draining. */
  declines?: ((peer: string, pin: PinJson) => boolean) | undefined
  /** With rewards, returns true if the peer is admitted or trusted. The replicas of other holders are moved. */
  isAccepted?: ((peer: string) => boolean) | undefined
  /** Provides the sizes of pins. Without it, only the sizes of shards are known. */
  readonly sizes?: Pick<FileSizes, 'stored' | 'measure'> | undefined
  /** Returns a number in [0, 1). */
  random: () => number
}
