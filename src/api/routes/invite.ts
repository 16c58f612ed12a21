/** `GET /invite`: creates a join link and decides whether it may include the cluster secret. */
import { defaultRole, encodeJoinFragment, noTabsInRaft } from '../../join/join-link.ts'
import { ApiError, badRequest } from '../errors.ts'
import type { ApiResponse } from '../http/response.ts'
import { json } from '../http/response.ts'
import type { RestRoute, RouteContext } from './route.ts'

/**
 * Returns true if the caller may receive the cluster secret. A loopback address is not enough to qualify, because a
 * reverse proxy on this machine makes external requests appear to come from loopback too.
 */
async function mayHaveSecret ({ request, isAuthenticated, grant, tokens, clock }: RouteContext): Promise<boolean> {
  if (isAuthenticated || request.isInProcess === true) return true
  // Check the bearer token here, because an API that has authentication disabled has not checked it yet.
  const [, token = ''] = /^bearer\s+(\S+)\s*$/i.exec(request.headers.get('authorization') ?? '') ?? []
  const found = grant ?? await tokens?.check(token, clock.now())
  return found?.scopes.some((scope) => scope === 'invite' || scope === 'admin') === true
}

/** Builds the invite response. Throws ApiError for invalid parameters, or if browsers cannot join this cluster. */
async function invite (context: RouteContext): Promise<ApiResponse> {
  if (context.invitation === undefined) throw new ApiError(404, 'this peer does not create join links')
  const { secret, ...link } = await context.invitation()
  const { query } = context
  const role = query.get('role') ?? defaultRole(link.payer)
  if (role !== 'member' && role !== 'reader') {
    throw badRequest(`role: ${JSON.stringify(role.slice(0, 32))} is invalid. Use member or reader`)
  }
  const wanted = query.get('secret') ?? 'true'
  if (wanted !== 'true' && wanted !== 'false') {
    throw badRequest(`secret: ${JSON.stringify(wanted.slice(0, 32))} is invalid. Use true or false`)
  }
  if (link.isRaft === true) throw new ApiError(409, `${noTabsInRaft}. For servers: ipfs-cluster-service invite`)
  if (secret === '') {
    throw new ApiError(409, 'cluster.secret is empty: browsers can only join a cluster that has a secret')
  }
  if (link.addresses.length === 0) {
    throw new ApiError(
      409,
      'this peer has no listen address that a browser can reach: add /ip4/0.0.0.0/tcp/9098/ws or /ip4/0.0.0.0/udp/9098/webrtc-direct to cluster.listen_multiaddress'
    )
  }
  const hasSecret = wanted === 'true' && await mayHaveSecret(context)
  return json({
    fragment: encodeJoinFragment({ ...link, role, secret: hasSecret ? secret : undefined }),
    has_secret: hasSecret,
    role,
    cluster_name: link.clusterName,
    addresses: link.addresses.map(String)
  }).with([['Cache-Control', 'no-store']])
}

export const inviteRoutes: readonly RestRoute[] = [['GET', '/invite', invite, 'invite']]
