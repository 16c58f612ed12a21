/** Length of the pin queue as a metric, so that busy peers get fewer pins. */
import type { Informer } from './informer.ts'

/** Options of the pin queue informer; `informer.pinqueue` in the configuration. */
export interface PinQueueInformerOptions {
  /** Metric TTL in ms. @default 30_000 */
  readonly metricTtl?: number | undefined
  /**
   * The queue length is divided by this number and rounded down, so that similar lengths get the same weight. 0
   * disables the rounding.
   * @default 100_000
   */
  readonly weightBucketSize?: number | undefined
}

/** Publishes the `pinqueue` metric. A longer queue has a lower weight. */
export function pinQueueInformer (
  { pinQueueSize }: { readonly pinQueueSize: () => number },
  { metricTtl = 30_000, weightBucketSize = 100_000 }: PinQueueInformerOptions = {}
): Informer {
  return {
    name: 'pinqueue',
    metricTtl,
    metrics: async () => {
      const queued = BigInt(pinQueueSize())
      const weight = weightBucketSize > 0 ? -(queued / BigInt(weightBucketSize)) : -queued
      return [{ name: 'pinqueue', value: queued.toString(), weight, partitionable: false, valid: true }]
    }
  }
}
