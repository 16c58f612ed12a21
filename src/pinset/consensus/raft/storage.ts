/** Interfaces for the persistent storage of a Raft member. */
import type { Store } from '../../../base/store/store.ts'
import type { Position } from './core/messages.ts'

export interface SnapshotData {
  readonly size: number
  readonly chunks: AsyncIterable<Uint8Array>
}

export interface SnapshotFiles {
  /** Writes a snapshot atomically. Resolves once it is fsynced. */
  write: (position: Position, chunks: AsyncIterable<Uint8Array>) => Promise<void>
  /** Reads a snapshot. Rejects with a StoreError, before calling `use`, if it is missing or damaged. */
  read: <T>(position: Position, use: (data: SnapshotData) => Promise<T>) => Promise<T>
  removeBefore: (index: number) => Promise<void>
}

export interface RaftStores {
  /** The store of the Raft log. Every write is fsynced. */
  readonly log: Store
  /** True if the log store has lost writes that it had reported as complete. */
  readonly hasLostWrites: boolean
  /** The store of the pinset. It can be rebuilt from the snapshot and the log, so writes are not fsynced. */
  readonly pinset: Store
  close: () => Promise<void>
}

/**
 * The membership state of a peer, which is kept even if its Raft data is lost.
 * - `new`: the peer may found a cluster.
 * - `invited`: the peer must join the peers that it knows.
 * - `voter`: the peer has been a voter in a cluster with other peers.
 */
export type MembershipState = 'new' | 'invited' | 'voter'

export interface RaftStorage {
  readonly snapshots: SnapshotFiles
  open: () => Promise<RaftStores>
  /** Moves the stores and snapshots to a backup. The stores must be closed. */
  backUp: () => Promise<void>
  membership: () => Promise<MembershipState>
  setMembership: (state: MembershipState) => Promise<void>
}
