/**
 * Computes how often the members of a cluster publish their metrics. Every member receives every metric, so the
 * intervals grow with the number of members, and their total rate of messages stays below that of 60 members.
 */
import { maxPeers } from '../transport/transport.ts'

/** The number of online members above which a cluster is large. */
export const largeClusterSize = 60
/** The default interval between pings and between other metrics, in ms. */
export const regularInterval = 15_000
/** The default TTL of pings and of other metrics, in ms. */
export const regularTtl = 2 * regularInterval

/** Returns true for the metrics that must expire soon after a peer fails, so that no pins are allocated to it. */
export const isVital = (metric: string): boolean => ['ping', 'freespace', 'reposize'].includes(metric)

export interface Pace {
  /** The time between two publications of an unchanged metric, in ms. */
  readonly interval: number
  /** The TTL of the metric in ms. In a large cluster, it outlasts one lost message. */
  readonly ttl: number
}

/** Returns the pace of a metric in a cluster with `size` online members. */
export function paceOf (metric: string, size: number): Pace {
  if (size <= largeClusterSize) return { interval: regularInterval, ttl: regularTtl }
  const factor = Math.ceil(Math.min(size, maxPeers) / largeClusterSize) * (isVital(metric) ? 1 : 4)
  return { interval: factor * regularInterval, ttl: factor * regularTtl + regularInterval }
}
