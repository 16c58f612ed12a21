/** `GET /invite`: a join link from a running peer, and who may read the secret in it. */
import { encodeJoinFragment, noTabsInRaft } from '../../join/join-link.ts'
import { ApiError, badRequest } from '../errors.ts'
import type { ApiResponse } from '../http/response.ts'
import { json } from '../http/response.ts'
import type { Invitation } from './route.ts'
import type { RouteContext } from './route.ts'

/**
 * Whether the answer may have the secret. The address of the request proves nothing: a reverse proxy on this machine
 * has the address of a local program, and passes on what strangers ask.
 */
async function mayHaveSecret ({ request, isAuthenticated, grant, tokens, clock }: RouteContext): Promise<boolean> {
  if (isAuthenticated || request.isInProcess === true) return true
  // An API without a login has not looked at the token yet.
  const [, token = ''] = /^bearer\s+(\S+)\s*$/i.exec(request.headers.get('authorization') ?? '') ?? []
  const found = grant ?? await tokens?.check(token, clock.now())
  return found?.scopes.some((scope) => scope === 'invite' || scope === 'admin') === true
}

/** The answer; throws ApiError for parameters it does not know, and where there is no secret to join with. */
export async function invite (context: RouteContext, { secret, ...link }: Invitation): Promise<ApiResponse> {
  const { query } = context
  const role = query.get('role') ?? 'member'
  if (role !== 'member' && role !== 'reader') {
    throw badRequest(`role: ${JSON.stringify(role.slice(0, 32))} is neither member nor reader`)
  }
  const wanted = query.get('secret') ?? 'true'
  if (wanted !== 'true' && wanted !== 'false') {
    throw badRequest(`secret: ${JSON.stringify(wanted.slice(0, 32))} is neither true nor false`)
  }
  if (link.isRaft === true) throw new ApiError(409, `${noTabsInRaft}. For servers: ipfs-cluster-service invite`)
  if (secret === '') throw new ApiError(409, 'cluster.secret is empty: browsers join only a cluster that has one')
  if (link.addresses.length === 0) {
    throw new ApiError(
      409,
      'this peer listens nowhere that a browser can reach: add /ip4/0.0.0.0/tcp/9098/ws or /ip4/0.0.0.0/udp/9098/webrtc-direct to cluster.listen_multiaddress'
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
