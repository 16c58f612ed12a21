/** The small sections: tracker, monitor, allocator and informers. */
import { amount, count, duration, field, hour, second } from '../schema/fields.ts'
import { schema } from '../schema/schema.ts'
import { oneOf, sizeKind, textList, textMap } from '../schema/value-types.ts'

/** The pin tracker, which pins and unpins content on the local IPFS node to match the pinset. */
export const statelessSchema = schema({
  /**
   * The maximum number of operations in each of the tracker's queues. Further operations fail, and are retried at the
   * next recovery.
   */
  maxPinQueueSize: count(1_000_000, { hide: 'at default', zeroIsDefault: true }),
  /**
   * The number of workers that send pin requests to the IPFS node concurrently. A pin that makes no progress for 3
   * seconds frees its worker, so up to five times as many requests can be open.
   */
  concurrentPins: count(10, { zeroIsDefault: true }),
  /** How long after its submission a pin is queued ahead of older pins. */
  priorityPinMaxAge: duration(24 * hour),
  /** The number of attempts after which a recent pin loses that priority. */
  priorityPinMaxRetries: count(5, { zeroIsDefault: true }),
  /**
   * The [storage budget](../machines.md#the-storage-budget) for pinned content; 0 means no limit. A pin that does not fit
   * has the status `remote`, or `pin_error` if it is allocated to this peer.
   */
  maxStorage: field(sizeKind, 0, {
    extension: true,
    hide: 'when zero',
    check: (value) => value >= 0 ? undefined : 'must not be negative'
  })
})

/** The monitor, which exchanges metrics with other peers and raises an alert when one expires. */
export const pubsubmonSchema = schema({
  /** The interval between checks for expired metrics. */
  checkInterval: duration(15 * second, { required: true })
})

/**
 * The [allocator](../copies.md#where-copies-go), which selects the peers that store a pin. Without this section, it
 * allocates by `freespace` only.
 */
export const balancedSchema = schema({
  /**
   * The metrics by which peers are grouped and ranked, most significant first: `tag:NAME`, `freespace`, `reposize` or
   * `pinqueue`. A peer that lacks one of them gets no allocations.
   */
  allocateBy: field(textList, ['tag:group', 'freespace'], { zeroIsDefault: true })
})

/** Publishes the free or used space of the IPFS node as a metric. At least one informer must be configured. */
export const diskSchema = schema({
  /**
   * How long a published metric is valid. The peer publishes a new one after half this time. With the default, both
   * times grow in a cluster of more than 60 peers.
   */
  metricTtl: duration(30 * second, { required: true }),
  /**
   * The metric to publish, in bytes. `freespace` favors the peers with the most free space, and `reposize` those with
   * the smallest repository.
   */
  metricType: field(oneOf('freespace', 'reposize'), 'freespace', { required: true })
})

/** Publishes the number of queued pins as the metric `pinqueue`, which favors peers with short queues. */
export const pinqueueSchema = schema({
  /**
   * How long a published metric is valid. The peer publishes a new one after half this time. With the default, both
   * times grow in a cluster of more than 60 peers.
   */
  metricTtl: duration(30 * second, { required: true }),
  /**
   * The queue length is divided by this number and rounded down, so that peers with similar queues rank equally. 0
   * disables the rounding.
   */
  weightBucketSize: amount(100_000, { whenMissing: 0 })
})

/** Publishes tags by which the allocator groups peers, for example by site. */
export const tagsSchema = schema({
  /**
   * How long a published metric is valid. The peer publishes a new one after half this time. With the default, both
   * times grow in a cluster of more than 60 peers.
   */
  metricTtl: duration(30 * second, { zeroIsDefault: true }),
  /** The peer's tags. Each is published as the metric `tag:NAME`. */
  tags: field<Readonly<Record<string, string>>>(textMap, { group: 'default' }, { whenMissing: {} })
})
