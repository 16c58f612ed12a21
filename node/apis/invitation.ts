/** Builds the contents of a peer's join links from its configuration and listen addresses. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Invitation } from '../../src/api/routes/route.ts'
import { withTimeout } from '../../src/async/signals.ts'
import { systemClock } from '../../src/component.ts'
import type { Config } from '../../src/config/config.ts'
import { replicationMode } from '../../src/config/replication.ts'
import { browserAddresses } from '../../src/join/browser-addresses.ts'
import type { NameResolver } from '../../src/transport/dial/dns-addresses.ts'
import { isDnsaddr, resolveNames } from '../../src/transport/dial/dns-addresses.ts'

/**
 * Builds an invitation: the settings that a join link passes to a new peer. The new peer will trust this peer and every
 * peer that this peer trusts.
 */
export function invitationOf (
  { cluster, rewards, consensus: { crdt, raft } }: Config,
  self: PeerId,
  addresses: readonly Multiaddr[]
): Invitation {
  const { clusterName, trustedPeers } = crdt
  return {
    clusterName,
    secret: cluster.secret,
    ...raft === undefined ? {} : { isRaft: true },
    ...rewards === undefined ? {} : { payer: rewards.payer },
    replication: replicationMode(cluster),
    copies: [cluster.replicationFactorMin, cluster.replicationFactorMax],
    allowLightPeers: cluster.allowLightPeers,
    addresses: browserAddresses(addresses, cluster.announceMultiaddress),
    trustedPeers: trustedPeers === '*' || trustedPeers.some((peer) => peer.equals(self))
      ? trustedPeers
      : [self, ...trustedPeers]
  }
}

/** DNS timeout, in ms. */
const dnsTimeout = 5_000

/**
 * Like `invitationOf`, but resolves `/dnsaddr` addresses first, because a browser cannot query DNS. `resolve` defaults
 * to the system resolver.
 */
export async function resolvedInvitation (
  config: Config,
  self: PeerId,
  addresses: readonly Multiaddr[],
  resolve?: NameResolver
): Promise<Invitation> {
  const { announceMultiaddress: announced } = config.cluster
  if (![...addresses, ...announced].some(isDnsaddr)) return invitationOf(config, self, addresses)
  const [listening, advertised] = await withTimeout(
    systemClock,
    dnsTimeout,
    {},
    async (options) => await Promise.all([addresses, announced].map((list) => resolveNames(list, resolve, options)))
  )
  return invitationOf(
    { ...config, cluster: { ...config.cluster, announceMultiaddress: advertised ?? [] } },
    self,
    listening ?? []
  )
}
