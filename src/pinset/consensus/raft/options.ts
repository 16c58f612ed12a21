/** Options shared by the Raft components. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { RaftSettings } from './core/settings.ts'

/** Times are in ms. */
export interface RaftOptions extends RaftSettings {
  /** The other initial voters of a new cluster. */
  readonly initPeerset: readonly PeerId[]
  readonly waitForLeaderTimeout: number
  readonly networkTimeout: number
  /** Number of retries for a change that no leader has accepted. */
  readonly commitRetries: number
  readonly commitRetryDelay: number
  readonly snapshotInterval: number
  readonly snapshotThreshold: number
  /** Interval between checks of whether this peer was removed. */
  readonly peerWatchInterval: number
  readonly leaveOnShutdown: boolean
  /** Addresses of members of the cluster to join. */
  readonly joinThrough: readonly Multiaddr[]
  /**
   * Addresses of previously known peers. Before this peer creates a new cluster, it asks them whether one already
   * exists.
   */
  readonly knownAddresses: readonly Multiaddr[]
}
