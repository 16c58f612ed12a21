/** Shares metrics with the cluster, stores those of other peers and detects their expiry. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions, Startable } from '../component.ts'
import type { Alert, Metric, PingValue } from './metric.ts'
import type { PeerClock } from './peer-clocks.ts'

export interface Monitor extends Startable {
  /** Broadcasts a local metric and stores it. Invalid metrics are not published. */
  publish: (metric: Metric, options?: AbortOptions) => Promise<void>
  /** Stores a metric without publishing it (fake pings of bootstrapped peers). */
  log: (metric: Metric) => void
  /** The latest metric of each peer that is valid and not expired, sorted by peer ID bytes. */
  latestValid: (name: string) => readonly Metric[]
  /** The newest metric of each name and peer, expired ones too. */
  newest: () => Iterable<Metric>
  /** The latest `ping` value of a peer, expired or not; undefined when none was seen. */
  latestPing: (peer: PeerId) => PingValue | undefined
  /**
   * Returns the clock offsets of other peers. Returns undefined shortly after startup or after a jump of the local
   * clock.
   */
  clocks: () => readonly PeerClock[] | undefined
  /** Records that a process with this identity exists, even if its pings do not arrive. */
  met: (peer: PeerId, instance: string) => void
  /** Returns the peers whose identity is used by two processes. */
  doubled: () => readonly PeerId[]
  /**
   * Raises an alert that is not caused by an expired metric. `name` is one of `troubles`, and `value` describes the
   * problem.
   */
  raise: (trouble: Pick<Alert, 'peer' | 'name' | 'value'>) => void
  metricNames: () => readonly string[]
  /** Returns the last 1000 alerts at most, newest first. */
  alerts: () => readonly Alert[]
  /** Calls the listener once for each alert. Returns a function that unsubscribes it. */
  onAlert: (listener: (alert: Alert) => void) => () => void
}
