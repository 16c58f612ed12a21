/** Agreement on the pinset, as small interfaces. The CRDT and Raft implement them. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, Logger, Startable } from '../component.ts'
import type { Pin } from '../pin/pin.ts'
import type { PinsetReader } from '../pinset/pinset.ts'
import type { LogProgress } from '../records/progress.ts'
import type { RpcClient } from '../rpc/rpc.ts'
import type { Transport } from '../transport/transport.ts'

/**
 * Called for each change of the agreed pinset, in the order of the changes. Both must be idempotent, because the same
 * pin may be reported again.
 */
export interface PinsetHooks {
  /** The winning value of a CID is now this pin. */
  pinned: (pin: Pin) => void
  /** The CID is no longer in the pinset. */
  unpinned: (cid: CID) => void
}

export interface ChangeOptions extends AbortOptions {
  /**
   * The pin that is the reason for the change, as it was read. If the pin has changed or gone since, nothing is done.
   * @default done in any case
   */
  readonly unlessChanged?: Pin | undefined
}

export interface PinLog {
  /** Resolves when the change is durable here and announced. */
  put: (pin: Pin, options?: ChangeOptions) => Promise<void>
  /** Unknown CIDs are not an error. */
  delete: (cid: CID, options?: ChangeOptions) => Promise<void>
  /**
   * Resolves when the pinset shows every change that was answered before this call. With batching that is later than
   * the answers.
   */
  settled: () => Promise<void>
  /**
   * Resolves when the pinset here shows every change that any member had answered before this call. False where the
   * leader cannot confirm that. Only Raft has it.
   */
  confirm?: (options?: AbortOptions) => Promise<boolean>
  /** Resolves when there is a leader, and rejects if none is elected in time. Only Raft has it. */
  writable?: (options?: AbortOptions) => Promise<void>
  readonly pinset: PinsetReader
}

export interface Peerset {
  /** Members, sorted. This peer is among them, unless it has yet to join a Raft cluster. */
  peers: () => Promise<readonly PeerId[]>
  /** Where members are added and removed by name. @default whoever sends metrics is one */
  has?: (peer: PeerId) => boolean
  add: (peer: PeerId, options?: AbortOptions) => Promise<void>
  remove: (peer: PeerId, options?: AbortOptions) => Promise<void>
  /** Rejects if the cluster could not accept changes after this removal. @default every removal is safe */
  checkRemoval?: (peer: PeerId, options?: AbortOptions) => Promise<void>
}

/** `*`: everybody. */
export type TrustedPeers = '*' | readonly PeerId[]

export interface Trust {
  isTrusted: (peer: PeerId) => boolean
  /** Replaces the peers that the configuration named before. Peers that were trusted one by one stay trusted. */
  configure: (peers: TrustedPeers) => void
  /** Trust this peer until the process ends. */
  trust: (peer: PeerId) => void
  distrust: (peer: PeerId) => void
}

/** The parts of this peer that a consensus may need. */
export interface ConsensusPeer {
  readonly rpc: RpcClient
  readonly transport: Transport
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
}

/** A voter of a Raft cluster, as it answers now. */
export interface RaftVoter {
  readonly id: string
  /** Its term, and where its log ends. Absent where it does not answer. */
  readonly position?: {
    readonly term: number,
    readonly lastIndex: number,
    /** The term of the last entry. Absent where the voter does not report it. */
    readonly lastTerm?: number | undefined
  } | undefined
}

/** A Raft cluster as this peer sees it. */
export interface RaftStatus {
  readonly role: 'leader' | 'follower' | 'candidate' | 'joining'
  readonly leader: string | undefined
  readonly term: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly snapshotIndex: number
  readonly voters: readonly RaftVoter[]
}

export interface Consensus extends Startable {
  readonly name: 'crdt' | 'raft'
  readonly log: PinLog
  readonly peerset: Peerset
  readonly trust: Trust
  /** Called once before the start, except in follower mode. The consensus may ask other members through this peer. */
  attach?: (peer: ConsensusPeer) => void
  /** Resolves once reads and writes are possible. */
  ready: (options?: AbortOptions) => Promise<void>
  progress: () => LogProgress
  /** When another member last announced its state, in unix ms; -Infinity before. */
  heardAt: () => number
  /** Calls the listener whenever there is progress. Returns the function that stops it. */
  onProgress: (listener: () => void) => () => void
  /**
   * Whether this peer is the one that expires and re-allocates all pins. Undefined: each member does so for the pins
   * that it is closest to.
   */
  isInCharge?: () => boolean | undefined
  /** Resolves with the reason when this peer can be a member no longer. It should be stopped then. */
  readonly ended?: Promise<Error>
  raftStatus?: (options?: AbortOptions) => Promise<RaftStatus>
  /** Removes all of the state; only while stopped. */
  clean: () => Promise<void>
}
