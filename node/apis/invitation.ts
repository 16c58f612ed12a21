/** Builds the contents of a peer's join links from its configuration and listen addresses. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import type { networkInterfaces } from 'node:os'
import type { Invitation } from '../../src/api/routes/route.ts'
import { withTimeout } from '../../src/base/async/signals.ts'
import { systemClock } from '../../src/base/component.ts'
import type { Config } from '../../src/config/config.ts'
import { replicationMode } from '../../src/config/replication.ts'
import { browserAddresses, reachRank } from '../../src/network/join/browser-addresses.ts'
import type { NameResolver } from '../../src/network/transport/dial/dns-addresses.ts'
import { isDnsaddr, resolveNames } from '../../src/network/transport/dial/dns-addresses.ts'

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
    inviter: cluster.peername,
    secret: cluster.secret,
    ...raft === undefined ? {} : { isRaft: true },
    ...rewards === undefined ? {} : { payer: rewards.payer },
    ...cluster.memberListKey === '' ? {} : { memberListKey: cluster.memberListKey },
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

export type Interfaces = ReturnType<typeof networkInterfaces>

/** Expands `0.0.0.0` or `::` to this machine's addresses, with loopback last. */
export function expand (address: Multiaddr, interfaces: Interfaces): readonly Multiaddr[] {
  const text = address.toString()
  const unspecified = /^\/(ip4\/0\.0\.0\.0|ip6\/::)\//.exec(text)
  if (unspecified === null) return [address]
  const family = text.startsWith('/ip4') ? 'IPv4' : 'IPv6'
  const own = Object.values(interfaces).flatMap((list) => list ?? []).filter((item) =>
    item.family === family && !item.address.startsWith('fe80')
  )
  return own.toSorted((a, b) => Number(a.internal) - Number(b.internal)).map((item) =>
    multiaddr(text.replace(unspecified[0], `/${family === 'IPv4' ? 'ip4' : 'ip6'}/${item.address}/`))
  )
}

/**
 * Returns the addresses for an invitation: the announced addresses, or else the listen addresses. Public addresses come
 * first, and TCP before WebSocket.
 */
export function joinAddresses (config: Config, peerId: string, interfaces: Interfaces): readonly string[] {
  const { announceMultiaddress, listenMultiaddress } = config.cluster
  const usable = (announceMultiaddress.length > 0
    ? announceMultiaddress
    : listenMultiaddress.flatMap((address) => expand(address, interfaces)).toSorted((a, b) =>
      reachRank(a) - reachRank(b)
    ))
    .map(String).filter((address) => !address.includes('/udp/') && !/\/tcp\/0(\/|$)/.test(address))
  return usable.toSorted((a, b) => Number(a.includes('/ws')) - Number(b.includes('/ws'))).map((address) =>
    `${address.replace(/\/p2p\/[^/]+$/, '')}/p2p/${peerId}`
  )
}

/** Maximum number of addresses in an invitation, to keep it short enough to copy. */
const maxInvited = 4

/** Returns the addresses to put in an invitation: the first `maxInvited` of those that `joinAddresses` returned. */
export const invitedAddresses = (addresses: readonly string[]): readonly Multiaddr[] =>
  addresses.slice(0, maxInvited).map((each) => multiaddr(each))

export const closedToSecret =
  'this cluster is closed, so the secret alone admits nobody. On a manager, run `pinswarm invite --uses 1`'
