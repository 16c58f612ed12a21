/**
 * The monitor interface. A monitor shares metrics with the cluster, stores the metrics of other peers and detects their
 * expiry.
 */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions, Startable } from '../../base/component.ts'
import type { SignedMessage } from '../transport/signed-message.ts'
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
  /** Returns a peer's metric if `latestValid` lists it. @internal */
  validMetric?: (name: string, peer: PeerId) => Metric | undefined
  /** Lets the stored metrics of a peer expire now. Those that arrive later are valid as usual. @internal */
  expire?: (peer: PeerId) => void
  /** Without it, a peer learns of the members of a large cluster only from their next pings. @internal */
  readonly exchange?: MetricExchange
  /** @internal */
  setPolicy?: (policy: MetricPolicy) => void
  /** Returns true if a limit has recently kept the monitor from storing the metrics of members. @internal */
  isOverLimit?: () => boolean
  /** Counts the times that this process was suspended for more than a minute, or that the clock jumped so far. @internal */
  suspensions?: () => number
}

/** The rules for other peers' metrics that depend on trust, and on the size of the cluster. @internal */
export interface MetricPolicy {
  /** Returns true if the peer's metrics take precedence when the store is full. */
  isRecognized: (peer: PeerId) => boolean
  /** Returns the time in ms after its arrival at which a metric expires, even if it claims a longer TTL. */
  longestTtl: (metric: Metric) => number
}

/** Passes stored metrics from one peer to another, outside of pubsub. @internal */
export interface MetricExchange {
  /** Returns the message in which a stored metric arrived, if it was signed. */
  messageOf: (metric: Metric) => SignedMessage | undefined
  /** Returns true unless this message, or a later one with the same metric, is stored. */
  isNew: (metric: Metric, message: SignedMessage) => boolean
  /** Stores a metric whose author has been verified. It gives no clock sample, because its age is unknown. */
  adopt: (metric: Metric, message?: SignedMessage) => void
  /** Stops the expiry of metrics, because none are received for a while. Clock offsets are unknown meanwhile. */
  freeze: () => void
  /** Resumes the expiry. With `renew`, the metrics that were valid at the freeze get their full TTL again. */
  thaw: (options: { readonly renew: boolean }) => void
  isFrozen: () => boolean
  /** Set while this peer can request pings. */
  pings?: PingSource | undefined
}

/** @internal */
export interface PingSource {
  /**
   * Brings the stored pings of these peers up to date, in case pubsub does not deliver them. If that fails, they stay
   * as they are. Rejects only if the signal aborts.
   */
  refresh: (peers: readonly PeerId[], options: AbortOptions) => Promise<void>
}
