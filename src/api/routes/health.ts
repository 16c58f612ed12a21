/** Routes for health, metrics and garbage collection. */
import { ApiError } from '../errors.ts'
import { gcPartsOf } from '../gc-parts.ts'
import { withKeepAlive } from '../http/keep-alive.ts'
import { ApiResponse, json, jsonType, noContent } from '../http/response.ts'
import { linesOf, listing } from '../http/stream.ts'
import { bandwidthToJson, graphToJson } from '../json/cluster.ts'
import { repoStatToJson, storageToJson, syncToJson } from '../json/events.ts'
import { alertToJson, metricToJson } from '../json/metric.ts'
import { gcPartsToJson, repoGcText } from '../json/repo-gc.ts'
import { verifyStepToJson } from '../json/verify.ts'
import { cidParameter, flag, isLocal } from '../query.ts'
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

/**
 * Handles `POST /ipfs/verify`. The response starts once the verification has produced its first result or error. That
 * takes at most one second.
 */
const verify: Handler = async ({ cluster, request, query }) => {
  const options = { signal: request.signal, full: flag(query, 'full'), repair: flag(query, 'repair') }
  if (cluster.verify === undefined) throw new ApiError(404, 'this peer does not support pin verification')
  return await listing(request, linesOf(cluster.verify(options), verifyStepToJson))
}

const retained: Handler = async ({ cluster, request }) =>
  await listing(request, linesOf(cluster.retained?.() ?? [], ({ cid, reason }) => ({ cid: cid.toString(), reason })))

const release: Handler = async ({ cluster, request, param }) => {
  const cid = cidParameter(param('cid'))
  if (await cluster.release?.(cid, request) !== true) {
    throw new ApiError(404, `this peer does not retain ${cid.toString()}`)
  }
  return noContent()
}

const storage: Handler = async ({ cluster, request, query }) => {
  const [own, stats] = await Promise.all([
    cluster.storage(request),
    query.get('peers') === 'true' ? cluster.peerStorage?.(request) : undefined
  ])
  const peers = stats && [...stats].map(([peer, stat]) => ({ peer, ...repoStatToJson(stat) }))
  return json({ ...storageToJson(own), peers })
}

export const healthRoutes: readonly RestRoute[] = [
  ['GET', '/health', () => noContent(), 'health'],
  ['GET', '/health/ready', ({ cluster }) => {
    const missing = cluster.lacking()
    return json({ ready: missing.length === 0, missing }, missing.length === 0 ? 200 : 503)
  }, 'ready'],
  ['GET', '/health/graph', async ({ cluster, request }) => json(graphToJson(await cluster.graph(request))), 'graph'],
  ['GET', '/health/alerts', ({ cluster }) => json(cluster.alerts().map(alertToJson)), 'alerts'],
  ['GET', '/health/bandwidth', ({ cluster }) => json(bandwidthToJson(cluster.bandwidth())), 'bandwidth'],
  ['GET', '/health/retained', retained, 'retained'],
  ['DELETE', '/health/retained/:cid', release, 'release'],
  ['GET', '/sync', ({ cluster }) => json(syncToJson(cluster.sync())), 'sync'],
  ['GET', '/storage', storage, 'storage'],
  ['GET', '/monitor/metrics', ({ cluster }) => json(cluster.metricNames()), 'metricNames'],
  [
    'GET',
    '/monitor/metrics/:name',
    ({ cluster, param }) => json(cluster.metrics(param('name')).map(metricToJson)),
    'metrics'
  ],
  ['POST', '/ipfs/gc', collect, 'repoGc'],
  ['POST', '/ipfs/verify', verify, 'verify']
]
