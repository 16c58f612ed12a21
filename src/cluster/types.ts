/** Types that describe a peer and its cluster. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../base/component.ts'
import type { RepoStat } from '../model/blocks/connector.ts'
import type { LogProgress } from '../model/log-progress.ts'

/** A current or recent cluster peer. */
export interface Member {
  readonly id: PeerId
  /** The peer name, or an empty string if it is unknown. */
  readonly name: string
  /**
   * `server` is a peer with durable storage, and `tab` is a browser tab. A tab can close at any moment, so its copies
   * are not durable. Only pinswarm peers report themselves as tabs.
   */
  readonly kind: 'server' | 'tab'
  /** The hashed ID of the peer's machine, if the peer announces one. */
  readonly host?: string | undefined
  /**
   * - `present`: the peer's ping is valid.
   * - `awaited`: the peer was known earlier, and the local peer has not run long enough to receive its ping.
   * - `silent`: the peer has stopped responding.
   * - `gone`: the peer was dropped from the list. This state appears only in `member:changed` events.
   */
  readonly state: 'present' | 'awaited' | 'silent' | 'gone'
  /** Unix time in ms of this member's last ping. Undefined if no ping from it was ever received. */
  readonly lastSeen?: number | undefined
  /** True if the last ping of another server said that it is portable. Only a trusted one is believed. @internal */
  readonly portable?: boolean | undefined
}

export interface ConnectGraph {
  readonly clusterId: PeerId
  readonly idToPeerName: ReadonlyMap<string, string>
  /** Maps each IPFS peer ID to the IPFS peers it is connected to. */
  readonly ipfsLinks: ReadonlyMap<string, readonly PeerId[]>
  /**
   * Maps each cluster peer ID to the cluster peers that it can reach. Every peer ID in a value is also a key of this
   * map.
   */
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
  /**
   * True if this peer has lost pinset changes and has not received them again from another server. The counters do not
   * include these changes.
   */
  readonly lostChanges?: boolean | undefined
  /** True while this peer asks for the latest changes, or replays earlier ones. Listings show its last state then. */
  readonly syncing?: boolean | undefined
}

/**
 * A reason why a peer is not ready: its consensus is not ready (`consensus`), its IPFS node does not respond (`ipfs`),
 * or blocks of its pinset are missing (`sync`).
 */
export type Lacking = 'consensus' | 'ipfs' | 'sync'

/** The kind and the capacity of this peer's content store. */
export interface StorageState extends RepoStat {
  /** `helia` is the embedded store, `kubo` is this peer's kubo node, and `tab` is the browser's storage. */
  readonly kind: 'helia' | 'kubo' | 'tab'
  /** True if the browser granted persistent storage. Undefined for stores that are never evicted. */
  readonly persisted?: boolean | undefined
}

/** Scope of a status or recover call: only this peer if `local` is true, by default the whole cluster. */
export interface LocalOptions extends AbortOptions {
  readonly local?: boolean | undefined
}

export interface StatusOptions extends LocalOptions {
  /**
   * The time in ms after which a peer that has not responded is reported with `cluster_error`. It does not apply with
   * `local`, or to the local peer.
   * @default 15_000
   */
  readonly timeout?: number | undefined
  /**
   * Asks no other tabs, and returns as soon as this many servers report `pinned`. The result omits the peers that have
   * not responded by then. Go peers and pinswarm 0.6.0 ignore this option.
   * @default all holders are asked and awaited
   */
  readonly confirmations?: number | undefined
}

export interface RepoGcOptions extends LocalOptions {
  /**
   * If true, a peer that uses kubo collects garbage without waiting for running add operations. Those operations may
   * lose their content.
   * @default false
   */
  readonly force?: boolean | undefined
}

export interface RemoveOptions extends AbortOptions {
  /**
   * Removes a running peer even if it has not been drained, if it holds the last replica of a pin, or if the remaining
   * reachable Raft voters would not form a majority.
   * @default false
   */
  readonly force?: boolean | undefined
}

/**
 * Whether a peer reaches its cluster:
 * - `connecting`: the peer has started, and its first attempt to connect is still running.
 * - `connected`: at least one other peer has accepted a connection.
 * - `offline`: no other peer is connected. The peer keeps trying.
 * - `revoked`: the member list refuses this peer, because it was revoked, or is unlisted in a closed cluster.
 */
export type ConnectionState = 'connecting' | 'connected' | 'offline' | 'revoked'

export const connectionStates: readonly ConnectionState[] = ['connecting', 'connected', 'offline', 'revoked']
