/** Publishes a peer's configured tags as metrics. The allocator uses these metrics to group peers. */
import type { Informer, MetricValue } from './informer.ts'

/** Options of the tags informer; `informer.tags` in the configuration. */
export interface TagsInformerOptions {
  /** Metric TTL in ms. @default 30_000 */
  readonly metricTtl?: number | undefined
  /** @default { group: 'default' } */
  readonly tags?: Readonly<Record<string, string>> | undefined
}

/** Publishes one metric named `tag:<key>` per tag. The allocator groups peers that have the same value. */
export function tagsInformer ({ metricTtl = 30_000, tags = { group: 'default' } }: TagsInformerOptions = {}): Informer {
  const values = Object.entries(tags).map(([key, value]): MetricValue => ({
    name: `tag:${key}`,
    value,
    weight: 0n,
    partitionable: true,
    valid: true
  }))
  return { name: 'tags', metricTtl, metrics: async () => values }
}
