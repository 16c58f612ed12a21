/** Free or used space of the IPFS repository as a metric. */
import type { Measures } from '../../base/observations/measures.ts'
import { newMeasures } from '../../base/observations/measures.ts'
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { Informer, MetricValue } from './informer.ts'

/** Options of the disk informer; `informer.disk` in the configuration. */
export interface DiskInformerOptions {
  /** Metric TTL in ms. @default 30_000 */
  readonly metricTtl?: number | undefined
  /**
   * `freespace` prefers the peers with the most free space. `reposize` prefers the peers with the smallest repository.
   * @default 'freespace'
   */
  readonly metricType?: 'freespace' | 'reposize' | undefined
}

export interface DiskInformerComponents {
  readonly connector: Pick<IpfsConnector, 'repoStat'>
  /**
   * Returns how many bytes of this peer's storage budget are still available for new pins. If the function is omitted
   * or returns undefined, the peer has no budget.
   */
  readonly budgetLeft?: (() => number | undefined) | undefined
  /** Counters for Prometheus metrics. If omitted, they are not exposed. */
  readonly measures?: Measures | undefined
}

/**
 * The largest int64, which is the wire type of weights. The weight is capped because a kubo without StorageMax reports
 * a limit of 2^64 - 1 bytes.
 */
const maxWeight = 2n ** 63n - 1n

/**
 * Publishes the `freespace` or `reposize` metric, in bytes. While the IPFS repository is full, the metric is marked
 * invalid, so that no pins are allocated to this peer.
 */
export function diskInformer (
  { connector, budgetLeft, measures = newMeasures() }: DiskInformerComponents,
  { metricTtl = 30_000, metricType = 'freespace' }: DiskInformerOptions = {}
): Informer {
  return {
    name: 'disk',
    metricTtl,
    metrics: async (options) => {
      const stat = await connector.repoStat(options).catch((error: unknown) => {
        measures.diskWeight = 0
        throw error
      })
      const left = budgetLeft?.()
      const available = freeSpaceOf(stat)
      const { repoSize } = stat
      const free = left === undefined || available < BigInt(left) ? available : BigInt(left)
      const metric: MetricValue = metricType === 'freespace'
        ? {
          name: metricType,
          value: free.toString(),
          weight: free < maxWeight ? free : maxWeight,
          partitionable: false,
          valid: free > 0n
        }
        : { name: metricType, value: repoSize.toString(), weight: -repoSize, partitionable: false, valid: left !== 0 }
      measures.diskWeight = Number(metric.weight)
      return [metric]
    }
  }
}
