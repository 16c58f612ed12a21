/** Derives the kind, the capabilities and the online state of other peers from their pings. */
import type { PeerId } from '@libp2p/interface'
import type { PingValue } from '../../network/monitor/metric.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'

export interface PeerProfile {
  /**
   * `unknown` means that the peer has sent no readable ping. `go` includes servers of pinswarm 0.1.0, whose pings look
   * the same.
   */
  readonly kind: 'go' | 'server' | 'tab' | 'unknown'
  /** True if the peer is known to serve the RPC methods that Go lacks, such as `PinTracker.StatusMany`. */
  readonly hasExtensions: boolean
  /**
   * True if the peer is known to check its blocks on request, to keep its copies until other peers have checked
   * theirs, and to serve its heads and its replication report. Servers do so from 0.4.0 on.
   */
  readonly verifies: boolean
}

/** Returns the profile of the sender of a ping. A peer without a ping has no abilities. */
export function profileOfPing (ping: PingValue | undefined): PeerProfile {
  const hasExtensions = ping?.instance !== undefined
  const kind = ping === undefined ? 'unknown' : ping.light === true ? 'tab' : hasExtensions ? 'server' : 'go'
  return { kind, hasExtensions, verifies: ping?.verifies === true }
}

/** Returns the profile of a peer from its last ping, even if that has expired. */
export const profileOf = (monitor: Pick<Monitor, 'latestPing'>, peer: PeerId): PeerProfile =>
  profileOfPing(monitor.latestPing(peer))

export const isTab = (monitor: Pick<Monitor, 'latestPing'>, peer: PeerId): boolean =>
  profileOf(monitor, peer).kind === 'tab'

/** Returns the peers whose ping is valid, including this one. */
export const onlinePeers = (monitor: Pick<Monitor, 'latestValid'>): readonly PeerId[] =>
  monitor.latestValid('ping').map(({ peer }) => peer)

export const isOnline = (monitor: Pick<Monitor, 'latestValid'>, peer: PeerId): boolean =>
  monitor.latestValid('ping').some((ping) => ping.peer.equals(peer))

/** Returns the online peers that are not known to be browser tabs. */
export const onlineServers = (monitor: Pick<Monitor, 'latestPing' | 'latestValid'>): readonly PeerId[] =>
  onlinePeers(monitor).filter((peer) => !isTab(monitor, peer))
