/** What the parts of the Raft consensus are given. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { RaftSettings } from './core/settings.ts'

/** Times in ms. */
export interface RaftOptions extends RaftSettings {
  /** Who founds the cluster together with this peer. */
  readonly initPeerset: readonly PeerId[]
  readonly waitForLeaderTimeout: number
  readonly networkTimeout: number
  /** Further tries of a change that no leader has taken. */
  readonly commitRetries: number
  readonly commitRetryDelay: number
  readonly snapshotInterval: number
  readonly snapshotThreshold: number
  /** Between two looks at whether this peer was removed. */
  readonly peerWatchInterval: number
  readonly leaveOnShutdown: boolean
  /** Members of the cluster that this peer is to join. */
  readonly joinThrough: readonly Multiaddr[]
  /** Peers that it knows from before. It asks them before it founds a cluster. */
  readonly knownAddresses: readonly Multiaddr[]
}
