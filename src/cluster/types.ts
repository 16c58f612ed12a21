/** Types that describe a peer and its cluster. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../component.ts'
import type { RepoStat } from '../ipfs/ipfs.ts'
import type { LogProgress } from '../records/progress.ts'

/** A current or recent cluster peer. */
export interface Member {
  readonly id: PeerId
  /** The peer name, or an empty string if it is unknown. */
  readonly name: string
  /** Tabs can close at any moment, so their copies are not durable. Only pinswarm tabs identify themselves as tabs. */
  readonly kind: 'server' | 'tab'
  /**
   * `present`: the peer's ping is valid. `awaited`: the peer is known from before, but the local peer has not run long
   * enough to receive its ping. `gone`: the final state, which appears only in `member:changed` events.
   */
  readonly state: 'present' | 'awaited' | 'silent' | 'gone'
  /** Unix time in ms. Undefined if the local peer has never received a ping from this one. */
  readonly lastSeen?: number | undefined
}

export interface ConnectGraph {
  readonly clusterId: PeerId
  readonly idToPeerName: ReadonlyMap<string, string>
  /** Maps each IPFS peer ID to the IPFS peers it is connected to. */
  readonly ipfsLinks: ReadonlyMap<string, readonly PeerId[]>
  /** Maps each cluster peer ID to the peers it sees. Every listed ID is also a key. */
  readonly clusterLinks: ReadonlyMap<string, readonly PeerId[]>
  readonly clusterTrustLinks: ReadonlyMap<string, boolean>
  readonly clusterToIpfs: ReadonlyMap<string, PeerId>
}

/** Counters for the local pinset sync and the pending pin operations. */
export interface SyncState extends LogProgress {
  readonly pins: number
  readonly pinQueued: number
  readonly pinning: number
  readonly pinError: number
  /** Unix time in ms at which the oldest queued pin was queued. Undefined if the queue is empty. */
  readonly oldestQueued?: number | undefined
}

/** A reason why a peer is not ready: no consensus, no responsive IPFS, or missing pinset blocks. */
export type Lacking = 'consensus' | 'ipfs' | 'sync'

/** The kind and the capacity of this peer's content store. */
export interface StorageState extends RepoStat {
  /** `helia`: the embedded store, `kubo`: a kubo of this peer, `tab`: the browser's storage. */
  readonly kind: 'helia' | 'kubo' | 'tab'
  /** True if the browser granted persistent storage. Undefined for stores that are never evicted. */
  readonly persisted?: boolean | undefined
}

/** Scope of a status or recover call: only this peer if `local` is true, by default the whole cluster. */
export interface LocalOptions extends AbortOptions {
  readonly local?: boolean | undefined
}

export interface RepoGcOptions extends LocalOptions {
  /** Do not wait for adds in progress on peers with kubo. Their content may be lost. @default false */
  readonly force?: boolean | undefined
}
