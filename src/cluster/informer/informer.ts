/** The informer interface. An informer produces one kind of metric for allocation and monitoring. */
import type { AbortOptions } from '../../base/component.ts'

/** A metric before the peer stamps it with its ID and expiry. */
export interface MetricValue {
  readonly name: string
  readonly value: string
  readonly weight: bigint
  readonly partitionable: boolean
  /** False if the value could not be collected. Invalid metrics are not published. */
  readonly valid: boolean
}

export interface Informer {
  /** The informer's name in the configuration, such as `disk`, `tags` or `pinqueue`. */
  readonly name: string
  /** How long the informer's metrics stay valid, in ms. */
  readonly metricTtl: number
  metrics: (options?: AbortOptions) => Promise<readonly MetricValue[]>
}
