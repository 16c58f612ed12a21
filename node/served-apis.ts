/** Assembles the HTTP APIs of a Node.js peer from its running components. */
import { backupRoutes } from '../src/api/routes/backup.ts'
import { drainRoutes } from '../src/api/routes/drain.ts'
import { editingRoutes } from '../src/api/routes/editing.ts'
import { nameRoutes } from '../src/api/routes/names.ts'
import { raftRoutes } from '../src/api/routes/raft.ts'
import { replicationRoutes } from '../src/api/routes/replication.ts'
import { rewardsRoutes } from '../src/api/routes/rewards.ts'
import type { RestRoute } from '../src/api/routes/route.ts'
import type { Peer } from '../src/cluster/peer.ts'
import type { PeerTracing } from '../src/cluster/traced-components.ts'
import type { Config } from '../src/config/config.ts'
import type { Replication } from '../src/features/repair/replication.ts'
import type { Rewards } from '../src/features/rewards/rewards.ts'
import type { IpfsConnector } from '../src/model/blocks/connector.ts'
import type { ApiHost } from './apis/http-api.ts'
import { openIpfsProxy } from './apis/ipfs-proxy.ts'
import { openPinsvcApi } from './apis/pinsvc-api.ts'
import { openRestApi } from './apis/rest-api.ts'
import type { Sharing } from './features/sharing/open-sharing.ts'
import type { HttpServer } from './http/server.ts'
import type { Invitations } from './invitations/open-invitations.ts'

export type ServedApis = {
  readonly rest?: HttpServer | undefined,
  readonly pinsvc?: HttpServer | undefined,
  readonly proxy?: HttpServer | undefined
}

interface ServedComponents extends Pick<Sharing, 'gateway'> {
  readonly peer: Peer
  readonly connector: IpfsConnector
  readonly replication: Replication | undefined
  readonly rewards: Rewards | undefined
  readonly tracing: PeerTracing | undefined
  readonly invitations: Invitations
  readonly routes: readonly RestRoute[]
}

/** Creates the configured API servers without starting them. */
export async function openApis (
  { peer, connector, tracing, replication, rewards, invitations, gateway, routes }: ServedComponents,
  { config, folder, logger }: Pick<ApiHost, 'folder' | 'logger'> & { readonly config: () => Config }
): Promise<ServedApis> {
  const { api: { restapi, pinsvcapi, ipfsproxy }, cluster, ipfsConnector } = config()
  const usesKubo = ipfsConnector.kind === 'ipfshttp'
  const host: ApiHost = {
    folder,
    logger,
    tracer: tracing?.tracer,
    closedToGateway: () => gateway.wasEnabled,
    allowedHosts: cluster.allowedApiHosts,
    usesKubo,
    credentials: (section) => config().api[section]?.basicAuthCredentials ?? {}
  }
  return {
    rest: restapi && await openRestApi(
      peer,
      restapi,
      host,
      invitations.withSecret,
      [
        ...backupRoutes,
        ...editingRoutes,
        ...nameRoutes,
        ...raftRoutes(peer.consensus),
        ...replication ? [...replicationRoutes(replication), ...drainRoutes(replication.drains)] : [],
        ...rewardsRoutes(rewards),
        ...routes
      ]
    ),
    pinsvc: pinsvcapi && await openPinsvcApi(peer, pinsvcapi, host),
    proxy: ipfsproxy
      && openIpfsProxy({ cluster: peer, connector, isKubo: usesKubo }, ipfsproxy, host)
  }
}
