/** Starts the HTTP APIs of a Node.js peer. */
import type { PinsvcOptions } from '../src/api/pinsvc/pinsvc.ts'
import { raftRoutes } from '../src/api/routes/raft.ts'
import type { Invitation, RestRoute } from '../src/api/routes/route.ts'
import type { AbortOptions } from '../src/base/component.ts'
import type { StopStack } from '../src/cluster/assembly/stop-stack.ts'
import { usersOf } from '../src/config/open-apis.ts'
import type { Rewards } from '../src/features/rewards/rewards.ts'
import type { ApiHost } from './apis/http-api.ts'
import { openIpfsProxy } from './apis/ipfs-proxy.ts'
import { openPinsvcApi } from './apis/pinsvc-api.ts'
import { openRestApi } from './apis/rest-api.ts'
import type { Server } from './assembly/server.ts'
import type { Sharing } from './features/sharing/open-sharing.ts'
import type { HttpServer } from './http/server.ts'

export type ServedApis = {
  readonly rest?: HttpServer | undefined,
  readonly pinsvc?: HttpServer | undefined,
  readonly proxy?: HttpServer | undefined
}

/** The routes and objects that the peer's features provide to the APIs. */
interface ServedFeatures extends Pick<Sharing, 'gateway'>, Pick<ApiHost, 'onSent'>, Pick<PinsvcOptions, 'requests'> {
  readonly routes: readonly RestRoute[]
  readonly secretInvitation: () => Promise<Invitation>
  readonly rewards: Rewards | undefined
}

/** Creates the configured API servers without starting them. */
async function openApis (
  { peer, ipfs: { connector }, tracing, config, folder, logger }: Server,
  { routes, gateway, secretInvitation, requests, onSent }: ServedFeatures
): Promise<ServedApis> {
  const { api: { restapi, pinsvcapi, ipfsproxy }, cluster, ipfsConnector } = config()
  const usesKubo = ipfsConnector.kind === 'ipfshttp'
  // The peer's connector tells the embedded store which members hold a path.
  const proxied = usesKubo ? connector : peer.context.connector
  const host: ApiHost = {
    folder,
    logger,
    tracer: tracing?.tracer,
    closedToGateway: () => gateway.wasEnabled,
    allowedHosts: cluster.allowedApiHosts,
    usesKubo,
    onSent,
    credentials: (section) => usersOf(config(), section)
  }
  return {
    rest: restapi
      && await openRestApi(peer, restapi, host, secretInvitation, [...raftRoutes(peer.consensus), ...routes]),
    pinsvc: pinsvcapi
      && await openPinsvcApi(peer, pinsvcapi, host, { requests, inventory: peer.replication?.inventory }),
    proxy: ipfsproxy
      && await openIpfsProxy(
        { cluster: peer, connector: proxied, isKubo: usesKubo, isFollower: peer.context.options.followerMode },
        ipfsproxy,
        host
      )
  }
}

/** Starts the configured APIs and the Prometheus endpoint. */
export async function startApis (
  server: Server,
  features: ServedFeatures,
  stack: StopStack,
  abort: AbortOptions
): Promise<ServedApis> {
  const { peer, transport, measures, logger, initialConfig: { observations: { metrics } } } = server
  const apis = server.hasApis ? await openApis(server, features) : {}
  // Stop the APIs concurrently, because each gives running requests a grace period. Consecutive grace periods could
  // exceed the timeout of `docker stop`.
  stack.defer(async () => {
    await Promise.all(Object.values(apis).map(async (api) => await api?.stop()))
  })
  for (const api of Object.values(apis)) await api?.start()
  if (server.raft !== undefined && apis.rest !== undefined) {
    const { serveToPeers } = await import('./http/libp2p-http.ts')
    await stack.start(serveToPeers(transport, apis.rest.accept), abort)
  }
  if (metrics.enableStats) {
    const { openMetricsEndpoint } = await import('./observations/metrics-endpoint.ts')
    const sources = { cluster: peer, measures, replication: peer.replication, rewards: features.rewards, logger }
    await stack.start(openMetricsEndpoint(sources, metrics), abort)
  }
  return apis
}
