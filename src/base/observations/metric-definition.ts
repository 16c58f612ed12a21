/** Defines a Prometheus metric by a function that reads its value. */

export interface MetricDefinition<From> {
  readonly name: string
  readonly type: 'gauge' | 'counter'
  readonly help: string
  /** The name of the label, if the metric has several values. */
  readonly label: string | undefined
  /** Returns a single value, or one for each value of the label. */
  readonly read: (from: From) => number | ReadonlyMap<string, number>
}

export const metric = <From>(
  type: MetricDefinition<From>['type'],
  name: string,
  help: string,
  read: MetricDefinition<From>['read'],
  label?: string
): MetricDefinition<From> => ({ name: `ipfscluster_${name}`, type, help, label, read })
