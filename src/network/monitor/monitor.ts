/**
 * The monitor interface. A monitor shares metrics with the cluster, stores the metrics of other peers and detects their
 * expiry.
 */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions, Startable } from '../../base/component.ts'
import type { Alert, Metric, PingValue } from './metric.ts'
import type { PeerClock } from './peer-clocks.ts'

export interface Monitor extends Startable {
  /** Broadcasts a local metric and stores it. Invalid metrics are not published. */
  publish: (metric: Metric, options?: AbortOptions) => Promise<void>
  /**
   * Stores a metric without publishing it. During bootstrap, this is used to store a placeholder ping for each peer
   * that was reached.
   */
  log: (metric: Metric) => void
  /** The latest metric of each peer that is valid and not expired, sorted by peer ID bytes. */
  latestValid: (name: string) => readonly Metric[]
  /** Returns the newest metric for each name and peer, including expired metrics. */
  newest: () => Iterable<Metric>
  /** Returns the value of a peer's latest ping, even if it has expired. Returns undefined if no ping was received. */
  latestPing: (peer: PeerId) => PingValue | undefined
  /**
   * Returns the clock offsets of other peers. Returns undefined shortly after startup or after a jump of the local
   * clock.
   */
  clocks: () => readonly PeerClock[] | undefined
  /**
   * Records that the process with this instance ID uses this peer ID. This allows a duplicate identity to be detected
   * even if no pings arrive from that process.
   */
  met: (peer: PeerId, instance: string) => void
  /** Returns the peers whose identity is used by two processes. */
  doubled: () => readonly PeerId[]
  /**
   * Raises an alert that is not caused by an expired metric. `name` is one of `problemAlertNames`, and `value` describes
   * the problem.
   */
  raise: (trouble: Pick<Alert, 'peer' | 'name' | 'value'>) => void
  metricNames: () => readonly string[]
  /** Returns up to 1000 recent alerts, newest first. */
  alerts: () => readonly Alert[]
  /** Calls the listener once for each alert. Returns a function that unsubscribes it. */
  onAlert: (listener: (alert: Alert) => void) => () => void
}
