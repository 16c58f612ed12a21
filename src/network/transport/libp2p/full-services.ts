/**
 * The libp2p services that a Node peer runs and a browser peer does not: the DHTs, the relay server and NAT traversal.
 *
 * AutoNAT is left out on purpose (docs/contributors/design.md).
 */
import { circuitRelayServer } from '@libp2p/circuit-relay-v2'
import { dcutr } from '@libp2p/dcutr'
import type { PeerInfo } from '@libp2p/interface'
import { kadDHT } from '@libp2p/kad-dht'
import type { Multiaddr } from '@multiformats/multiaddr'
import { isLocal, isRelayed } from '../addresses.ts'
import type { Libp2pComponents } from '../libp2p-options.ts'
import { ownAddresses } from '../own-addresses.ts'
import { relayReservations } from '../relay-reservations.ts'
import { maxPeers } from '../transport.ts'
import { withBackpressure } from './patches/relay-backpressure.ts'

export interface FullServicesOptions {
  /** Whether to relay connections between other peers. @default true */
  readonly relayHop?: boolean | undefined
  /** Whether to look up peer addresses in a DHT. @default true */
  readonly dht?: boolean | undefined
  /**
   * Whether this peer reserves a relay slot when it is behind NAT, and tries to upgrade relayed connections to direct
   * ones.
   * @default true
   */
  readonly nat?: boolean | undefined
}

/**
 * Limits that the relay server applies to reservations, which only peers with the cluster secret can request. The
 * limits cannot be disabled, because libp2p tries to upgrade a relayed connection only if it has limits. They are set
 * high so that content can still be transferred when no direct connection is possible.
 */
const reservations = {
  maxReservations: maxPeers,
  reservationTtl: 7_200_000,
  defaultDurationLimit: 7_200_000,
  defaultDataLimit: 1n << 32n
} as const

const relayServer: ReturnType<typeof circuitRelayServer> = (components) =>
  withBackpressure(circuitRelayServer({ reservations })(components))

const keep = (test: (address: Multiaddr) => boolean) => (peer: PeerInfo): PeerInfo => ({
  ...peer,
  multiaddrs: peer.multiaddrs.filter(test)
})

/**
 * Turns off libp2p's random walk, which relay discovery would start. The walk repeats DHT queries without any delay
 * until it finds a relay, and never yields to the event loop if the routing table is empty. It is not needed, because
 * cluster peers connect to each other anyway.
 */
export function noRandomWalk (
  { randomWalk }: { readonly randomWalk: { walk: () => AsyncIterable<PeerInfo> } }
): object {
  randomWalk.walk = async function* () {}
  return {}
}

/** Returns the services to pass as `Libp2pComponents.services`. */
export function fullServices (
  { relayHop = true, dht = true, nat = true }: FullServicesOptions = {}
): NonNullable<Libp2pComponents['services']> {
  return {
    noRandomWalk,
    ownAddresses: ownAddresses(),
    ...dht
      ? {
        lanDht: kadDHT({
          protocol: '/ipfs/lan/kad/1.0.0',
          clientMode: false,
          peerInfoMapper: keep((address) => isLocal(address) && !isRelayed(address)),
          allowQueryWithZeroPeers: true,
          logPrefix: 'libp2p:lan-dht',
          datastorePrefix: '/dht/lan',
          metricsPrefix: 'libp2p_lan_dht'
        }),
        wanDht: kadDHT({
          protocol: '/ipfs/kad/1.0.0',
          peerInfoMapper: keep((address) => !isLocal(address)),
          allowQueryWithZeroPeers: true,
          logPrefix: 'libp2p:wan-dht',
          datastorePrefix: '/dht/wan',
          metricsPrefix: 'libp2p_wan_dht'
        })
      }
      : {},
    ...nat ? { dcutr: dcutr(), relayReservations: relayReservations({ automatic: true }) } : {},
    ...relayHop ? { relay: relayServer } : {}
  }
}
