/** Serves the peer's and the process's metrics to Prometheus. Enabled by `observations.metrics`. */
import { collectDefaultMetrics, Counter, Gauge, Registry } from '@prometheus-io/client'
import type { Api } from '../../src/api/api.ts'
import { ApiResponse, empty } from '../../src/api/http/response.ts'
import type { Readings } from '../../src/api/metrics/cluster-metrics.ts'
import { clusterMetrics } from '../../src/api/metrics/cluster-metrics.ts'
import type { ComponentLogger, Startable } from '../../src/base/component.ts'
import type { Measures } from '../../src/base/observations/measures.ts'
import type { MetricDefinition } from '../../src/base/observations/metric-definition.ts'
import type { Cluster } from '../../src/cluster/cluster.ts'
import type { MetricsConfig } from '../../src/config/sections/observations.ts'
import type { Replication } from '../../src/features/repair/replication.ts'
import { rewardsMetrics, rewardsReadings } from '../../src/features/rewards/metrics.ts'
import type { Rewards } from '../../src/features/rewards/rewards.ts'
import { createHttpServer } from '../http/server.ts'

export interface MetricsComponents {
  readonly cluster: Pick<Cluster, 'sync' | 'bandwidth'>
  readonly measures: Measures
  readonly replication: Pick<Replication, 'counts' | 'withoutSteadyHolder' | 'lagWatch'> | undefined
  readonly rewards?: Rewards | undefined
  readonly logger: ComponentLogger
}

/**
 * Metrics of the Node.js process. All peers in the process share one registry, because the observers that collect these
 * metrics cannot be removed.
 */
let processMetrics: Registry | undefined
function ofProcess (): Registry {
  if (processMetrics === undefined) {
    processMetrics = new Registry()
    collectDefaultMetrics({ register: processMetrics })
  }
  return processMetrics
}

/** Registers a metric and returns a function that updates it. */
function register<From> (
  { name, help, type, label, read }: MetricDefinition<From>,
  registry: Registry
): (from: From) => void {
  const labelNames = label === undefined ? [] : [label]
  const metric = type === 'counter'
    ? new Counter({ name, help, labelNames, registers: [registry] })
    : new Gauge({ name, help, labelNames, registers: [registry] })
  return (from) => {
    const now = read(from)
    metric.reset()
    if (typeof now === 'number') metric.inc(now)
    else for (const [key, value] of now) metric.labels(key).inc(value)
  }
}

/** Returns a function that renders the metrics of rewards. If the ledger is unreadable, it omits them. */
function rewardsText (rewards: Rewards): () => Promise<string> {
  const registry = new Registry()
  const readings = rewardsReadings(rewards)
  const updates = rewardsMetrics.map((metric) => register(metric, registry))
  return async () => {
    const now = await readings().catch((error: unknown) =>
      rewards.context.log.debug('failed to read the ledger:', error)
    )
    if (now === undefined) return ''
    for (const update of updates) update(now)
    return await registry.metrics()
  }
}

/** Returns a function that renders the metrics as text, computed per request from existing counters. */
function metricsText (
  { cluster, measures, replication, rewards }: Omit<MetricsComponents, 'logger'>
): () => Promise<string> {
  const readings = (): Readings => ({
    measures,
    sync: cluster.sync(),
    bandwidth: cluster.bandwidth(),
    replication: replication?.counts,
    withoutSteadyHolder: replication?.withoutSteadyHolder,
    lag: replication?.lagWatch.lag?.state,
    now: Date.now()
  })
  const registry = new Registry()
  const processRegistry = ofProcess()
  const ofRewards = rewards && rewardsText(rewards)
  const updates = clusterMetrics.map((metric) => register(metric, registry))
  return async () => {
    const now = readings()
    for (const update of updates) update(now)
    return `${await registry.metrics()}${await ofRewards?.() ?? ''}${await processRegistry.metrics()}`
  }
}

/** Creates the server for `GET /metrics` on the configured address, without starting it. */
export function openMetricsEndpoint (
  { logger, ...sources }: MetricsComponents,
  { prometheusEndpoint }: MetricsConfig
): Startable {
  const text = metricsText(sources)
  const log = logger.forComponent('observations')
  const api: Api = {
    fetch: async ({ method, url }) => {
      if (new URL(url).pathname !== '/metrics') return empty(404)
      if (method !== 'GET' && method !== 'HEAD') {
        return new ApiResponse({ status: 405, headers: [['allow', 'GET, HEAD']] })
      }
      return new ApiResponse({
        status: 200,
        headers: [['content-type', Registry.PROMETHEUS_CONTENT_TYPE]],
        body: await text()
      })
    },
    close: () => {}
  }
  const server = createHttpServer(
    { api, logger },
    {
      listen: [prometheusEndpoint.toString()],
      listenKey: 'observations.metrics.prometheus_endpoint',
      accessLog: (line) => {
        log.debug(line)
      }
    }
  )
  return {
    start: async () => {
      await server.start()
      for (const address of server.addresses()) log.info(`stats collection enabled on ${address}`)
    },
    stop: async () => {
      await server.stop()
    }
  }
}
