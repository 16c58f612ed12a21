/** What a Raft member keeps on its disk. */
import type { Store } from '../../store/store.ts'
import type { Position } from './core/messages.ts'

export interface SnapshotData {
  readonly size: number
  readonly chunks: AsyncIterable<Uint8Array>
}

export interface SnapshotFiles {
  /** Whole or not at all, and on the disk itself when it resolves. */
  write: (position: Position, chunks: AsyncIterable<Uint8Array>) => Promise<void>
  /** Rejects with a StoreError, before `use` is called, where the snapshot is missing or damaged. */
  read: <T>(position: Position, use: (data: SnapshotData) => Promise<T>) => Promise<T>
  removeBefore: (index: number) => Promise<void>
}

export interface RaftStores {
  /** Every write to it is synced. */
  readonly log: Store
  /** The store of the log has found writes that were whole once, and cannot be read any more. */
  readonly hasLostWrites: boolean
  /** It can be made anew from snapshot and log, so its writes are not synced. */
  readonly pinset: Store
  close: () => Promise<void>
}

/**
 * What a peer knows of itself when its Raft data is gone.
 * - `new`: it may found a cluster.
 * - `invited`: it is to join the peers that it knows.
 * - `voter`: it has voted with others.
 */
export type Standing = 'new' | 'invited' | 'voter'

export interface RaftStorage {
  readonly snapshots: SnapshotFiles
  open: () => Promise<RaftStores>
  /** Sets the stores, which must be closed, and the snapshots aside. */
  backUp: () => Promise<void>
  standing: () => Promise<Standing>
  setStanding: (standing: Standing) => Promise<void>
}
