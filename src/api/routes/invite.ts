/** `GET /invite`: creates a join link and decides whether it may include the cluster secret. */
import { defaultRole, encodeJoinFragment, noTabsInRaft } from '../../network/join/join-link.ts'
import { peersApi } from '../definitions/peers.ts'
import { ApiError } from '../errors.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

const invite = handle(peersApi.invite, async (context, wanted) => {
  if (context.invitation === undefined) throw new ApiError(404, 'this machine does not create join links')
  const { secret, ...link } = await context.invitation()
  const role = wanted.role ?? defaultRole(link.payer)
  if (link.isRaft === true) throw new ApiError(409, `${noTabsInRaft}. For servers: pinswarm invite`)
  if (secret === '') {
    throw new ApiError(409, 'cluster.secret is empty: browsers can only join a cluster that has a secret')
  }
  if (link.addresses.length === 0) {
    throw new ApiError(
      409,
      'this machine has no listen address that a browser can reach: add /ip4/0.0.0.0/tcp/9098/ws or /ip4/0.0.0.0/udp/9098/webrtc-direct to cluster.listen_multiaddress'
    )
  }
  const hasSecret = wanted.secret !== 'false' && context.rights.whyNot.invite === undefined
  return {
    fragment: encodeJoinFragment({ ...link, role, secret: hasSecret ? secret : undefined }),
    hasSecret,
    role,
    clusterName: link.clusterName,
    addresses: link.addresses.map(String)
  }
})

export const inviteRoutes: readonly RestRoute[] = [invite]
