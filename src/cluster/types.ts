/** Values a peer tells about itself and its cluster. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../component.ts'
import type { RepoStat } from '../ipfs/ipfs.ts'
import type { LogProgress } from '../records/progress.ts'

/** Who is in the cluster, or was until lately. */
export interface Member {
  readonly id: PeerId
  /** Empty where it is not known. */
  readonly name: string
  /** Tabs may vanish at any moment: their copies are not durable. Only our tabs say what they are. */
  readonly kind: 'server' | 'tab'
  /**
   * `present`: its ping is valid. `awaited`: known from before, and this peer has not run long enough to hear it.
   * `gone`: only in `member:changed`, as the last state.
   */
  readonly state: 'present' | 'awaited' | 'silent' | 'gone'
  /** Unix ms; undefined where this peer has never heard it. */
  readonly lastSeen?: number | undefined
}

export interface ConnectGraph {
  readonly clusterId: PeerId
  readonly idToPeerName: ReadonlyMap<string, string>
  /** IPFS id to the IPFS ids it is connected to. */
  readonly ipfsLinks: ReadonlyMap<string, readonly PeerId[]>
  /** Cluster id to the members it sees; every id inside is also a key. */
  readonly clusterLinks: ReadonlyMap<string, readonly PeerId[]>
  readonly clusterTrustLinks: ReadonlyMap<string, boolean>
  readonly clusterToIpfs: ReadonlyMap<string, PeerId>
}

/** How far the pinset here has come, and what is still to do. Counts. */
export interface SyncState extends LogProgress {
  readonly pins: number
  readonly pinQueued: number
  readonly pinning: number
  readonly pinError: number
  /** When the oldest waiting pin began to wait, in unix ms; undefined where none waits. */
  readonly oldestQueued?: number | undefined
}

/** Why a peer is not ready: it lacks consensus, an IPFS that answers, or blocks of the pinset. */
export type Lacking = 'consensus' | 'ipfs' | 'sync'

/** Where the content of this peer lies and what room it has. */
export interface StorageState extends RepoStat {
  /** `helia`: the embedded store, `kubo`: a kubo of this peer, `tab`: the browser's storage. */
  readonly kind: 'helia' | 'kubo' | 'tab'
  /** The browser promised not to evict it; undefined where nothing evicts. */
  readonly persisted?: boolean | undefined
}

/** Scope of a status or recover call. @default false: the whole cluster */
export interface LocalOptions extends AbortOptions {
  readonly local?: boolean | undefined
}

export interface RepoGcOptions extends LocalOptions {
  /** Do not wait for adds in progress on peers with kubo. Their content may be lost. @default false */
  readonly force?: boolean | undefined
}
