/** What the join links of a peer say, from its configuration and where it listens. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Invitation } from '../../src/api/routes/route.ts'
import { withTimeout } from '../../src/async/signals.ts'
import { systemClock } from '../../src/component.ts'
import type { Config } from '../../src/config/config.ts'
import { browserAddresses } from '../../src/join/browser-addresses.ts'
import type { NameResolver } from '../../src/transport/dial/dns-addresses.ts'
import { isName, resolveNames } from '../../src/transport/dial/dns-addresses.ts'

/** Newcomers trust the peers that this peer trusts, which include itself. */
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
    allowLightPeers: cluster.allowLightPeers,
    addresses: browserAddresses(addresses, cluster.announceMultiaddress),
    trustedPeers: trustedPeers === '*' || trustedPeers.some((peer) => peer.equals(self))
      ? trustedPeers
      : [self, ...trustedPeers]
  }
}

/** Ms that DNS has to answer. */
const namesTimeout = 5_000

/**
 * The same, but with `/dnsaddr` names replaced by the addresses behind them. This peer can ask the DNS, and a page
 * cannot. Without `resolve` the system's DNS is used.
 */
export async function invitationByNames (
  config: Config,
  self: PeerId,
  addresses: readonly Multiaddr[],
  resolve?: NameResolver
): Promise<Invitation> {
  const { announceMultiaddress: announced } = config.cluster
  if (![...addresses, ...announced].some(isName)) return invitationOf(config, self, addresses)
  const [here, told] = await withTimeout(
    systemClock,
    namesTimeout,
    {},
    async (options) => await Promise.all([addresses, announced].map((list) => resolveNames(list, resolve, options)))
  )
  return invitationOf({ ...config, cluster: { ...config.cluster, announceMultiaddress: told ?? [] } }, self, here ?? [])
}
