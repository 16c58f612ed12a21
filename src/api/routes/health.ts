/** Routes for health, metrics and garbage collection. */
import { mapped } from '../../base/async/mapped.ts'
import { healthApi } from '../definitions/health.ts'
import { ApiError } from '../errors.ts'
import { gcPartsOf } from '../gc-parts.ts'
import { withKeepAlive } from '../http/keep-alive.ts'
import { ApiResponse, json, jsonType, noContent } from '../http/response.ts'
import { bandwidthToJson, graphToJson } from '../json/cluster.ts'
import { withCidText } from '../json/ids.ts'
import { alertToJson, metricToJson } from '../json/metric.ts'
import { gcPartsToJson, repoGcText } from '../json/repo-gc.ts'
import { flag, isLocal } from '../query.ts'
import { handle } from './handle.ts'
import type { Handler, RestRoute } from './route.ts'

/**
 * Runs garbage collection. It may take hours and list millions of blocks, so the response starts immediately and
 * streams as blocks are removed.
 */
const collect: Handler = ({ cluster, clock, request, query }) => {
  const options = { signal: request.signal, local: isLocal(query), force: flag(query, 'force') }
  return new ApiResponse({
    status: 200,
    headers: jsonType,
    body: withKeepAlive(repoGcText(gcPartsToJson(gcPartsOf(cluster, options))), clock)
  })
}

export const healthRoutes: readonly RestRoute[] = [
  ['GET', '/health', () => noContent(), 'health'],
  ['GET', '/health/graph', async ({ cluster, request }) => json(graphToJson(await cluster.graph(request))), 'graph'],
  ['GET', '/health/alerts', ({ cluster }) => json(cluster.alerts().map(alertToJson)), 'alerts'],
  ['GET', '/health/bandwidth', ({ cluster }) => json(bandwidthToJson(cluster.bandwidth())), 'bandwidth'],
  ['GET', '/monitor/metrics', ({ cluster }) => json(cluster.metricNames()), 'metricNames'],
  [
    'GET',
    '/monitor/metrics/:name',
    ({ cluster, param }) => json(cluster.metrics(param('name')).map(metricToJson)),
    'metrics'
  ],
  ['POST', '/ipfs/gc', collect, 'repoGc'],
  handle(healthApi.ready, ({ cluster }) => {
    const missing = cluster.lacking()
    return json(
      healthApi.ready.response.encode({ ready: missing.length === 0, missing }),
      missing.length === 0 ? 200 : 503
    )
  }),
  handle(healthApi.connection, ({ cluster }) => {
    if (cluster.connection === undefined) throw new ApiError(404, 'this machine does not track its connection')
    return { state: cluster.connection() }
  }),
  handle(healthApi.retained, ({ cluster }) => mapped(cluster.retained?.() ?? [], withCidText)),
  handle(healthApi.release, async ({ cluster, request }, { cid }) => {
    if (await cluster.release?.(cid, request) !== true) {
      throw new ApiError(404, `this machine does not retain ${cid.toString()}`)
    }
  }),
  handle(healthApi.sync, ({ cluster }) => cluster.sync()),
  handle(healthApi.storage, async ({ cluster, request }, { peers }) => {
    const [own, stats] = await Promise.all([
      cluster.storage(request),
      peers ? cluster.peerStorage?.(request) : undefined
    ])
    return { ...own, peers: stats && [...stats].map(([peer, stat]) => ({ peer, ...stat })) }
  }),
  // The response starts only when verification yields its first item or fails. That takes at most one second, because
  // verification reports its progress every second.
  handle(healthApi.verify, ({ cluster, request: { signal } }, options) => {
    if (cluster.verify === undefined) throw new ApiError(404, 'this machine does not support the verification of files')
    return mapped(
      cluster.verify({ ...options, signal }),
      (step) => 'progress' in step ? step : { ...withCidText(step.pin), error: step.pin.error || undefined }
    )
  }),
  handle(healthApi.openApi, ({ openApi }) => {
    if (openApi === undefined) throw new ApiError(404, 'this machine does not serve an OpenAPI document')
    return openApi()
  })
]
