/** Derives the kind, the capabilities and the online state of other peers from their pings. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../../base/component.ts'
import type { Metric, PingValue } from '../../network/monitor/metric.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'
import type { Transport } from '../../network/transport/transport.ts'

export interface PeerProfile {
  /**
   * The kind of peer. `unknown` means that it has sent no readable ping. Servers that run pinswarm 0.1.0 count as `go`,
   * because their pings look like those of Go peers.
   */
  readonly kind: 'go' | 'server' | 'tab' | 'unknown'
  /** True if the peer is known to serve the RPC methods that Go lacks, such as `PinTracker.StatusMany`. */
  readonly hasExtensions: boolean
  /**
   * True if the peer is known to do all of the following, as servers do since 0.4.0:
   * - check its blocks on request
   * - keep its copies until other peers have checked theirs
   * - serve its CRDT heads and its replication report
   */
  readonly verifies: boolean
}

/** Returns the profile of the sender of a ping. Without a ping, the kind is `unknown` and all flags are false. */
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

/** Returns whether a peer supports hidden file names, or undefined if it has sent no ping. */
export function supportsHiddenNames (monitor: Pick<Monitor, 'latestPing'>, peer: PeerId): boolean | undefined {
  const ping = monitor.latestPing(peer)
  return ping && ping.traits?.includes('hides') === true
}

/** Returns the peers whose ping is valid, including this one. */
export const onlinePeers = (monitor: Pick<Monitor, 'latestValid'>): readonly PeerId[] =>
  monitor.latestValid('ping').map(({ peer }) => peer)

type ValidMetrics = Pick<Monitor, 'latestValid' | 'validMetric'>

/** Returns a peer's metric unless it has expired. */
export const validMetric = (monitor: ValidMetrics, name: string, peer: PeerId): Metric | undefined =>
  monitor.validMetric === undefined
    ? monitor.latestValid(name).find((metric) => metric.peer.equals(peer))
    : monitor.validMetric(name, peer)

export const isOnline = (monitor: ValidMetrics, peer: PeerId): boolean =>
  validMetric(monitor, 'ping', peer) !== undefined

/**
 * Updates the pings of these peers. Call it before a decision that depends on them, because a member of a large cluster
 * may receive none.
 */
export const refreshPings = async (
  monitor: Pick<Monitor, 'exchange'>,
  peers: readonly PeerId[],
  options: AbortOptions
): Promise<void> => await monitor.exchange?.pings?.refresh(peers, options)

export const isConnected = (transport: Pick<Transport, 'connectedPeers'>, peer: PeerId): boolean =>
  transport.connectedPeers().some((other) => other.equals(peer))

/** Returns the online peers that are not known to be browser tabs. */
export const onlineServers = (monitor: Pick<Monitor, 'latestPing' | 'latestValid'>): readonly PeerId[] =>
  onlinePeers(monitor).filter((peer) => !isTab(monitor, peer))
