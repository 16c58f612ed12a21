/** How a Node peer reaches others: TCP, WebSocket, and finding members on the local network. */
import { mdns } from '@libp2p/mdns'
import { tcp } from '@libp2p/tcp'
import { uPnPNAT } from '@libp2p/upnp-nat'
import { webSockets } from '@libp2p/websockets'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { ComponentLogger } from '../../src/component.ts'
import { silentLogger } from '../../src/component.ts'
import { isLoopback, isRelayed, isWebRtc } from '../../src/transport/addresses.ts'
import type { FullServicesOptions } from '../../src/transport/libp2p/full-services.ts'
import { fullServices } from '../../src/transport/libp2p/full-services.ts'
import type { Libp2pComponents } from '../../src/transport/libp2p/libp2p.ts'
import type { DirectCertificate } from '../../src/transport/webrtc/webrtc.ts'
import { lazyWebRtc } from './lazy-webrtc.ts'
import { noiseCrypto } from './noise-crypto.ts'

export interface NodeTransportOptions extends FullServicesOptions {
  readonly listen: readonly Multiaddr[]
  /** 64 hex characters, or the empty string for an open swarm. */
  readonly secret: string
  /** `cluster.mdns_interval` in ms: how often the local network is asked; 0 is never. @default 10_000 */
  readonly mdnsInterval?: number | undefined
  /** PEM texts for `/tls/ws` addresses. */
  readonly tls?: { readonly cert: string, readonly key: string } | undefined
  /** Of the webrtc-direct listener. @default a new one at each start */
  readonly certificate?: DirectCertificate | undefined
  /** @default silent */
  readonly logger?: ComponentLogger | undefined
  /** Ask the router to map our ports. @default true */
  readonly portMapping?: boolean | undefined
}

/** The same transport, but it never dials. */
const listenOnly =
  (factory: Libp2pComponents['transports'][number]): Libp2pComponents['transports'][number] => (components) => {
    const transport = factory(components)
    transport.dialFilter = () => []
    return transport
  }

/**
 * The parts of a Libp2pTransport that only Node has. A peer that listens only on loopback neither maps ports nor
 * searches the local network.
 */
export function nodeTransports (
  { listen, secret, tls, certificate, mdnsInterval = 10_000, portMapping = true, logger = silentLogger, ...full }:
    NodeTransportOptions
): Pick<Libp2pComponents, 'transports' | 'peerDiscovery' | 'services' | 'noiseCrypto'> {
  const beyond = listen.some((address) => !isLoopback(address) && !isRelayed(address) && !isWebRtc(address))
  const [webRtc, direct] = lazyWebRtc({ listen, certificate, log: logger.forComponent('cluster') })
  return {
    // Peers that listen on webrtc-direct also listen on TCP, which is faster.
    transports: [tcp(), webSockets(tls === undefined ? {} : { https: tls }), webRtc, listenOnly(direct)],
    noiseCrypto,
    ...mdnsInterval > 0 && beyond
      ? { peerDiscovery: [mdns({ serviceTag: '_ipfs-cluster-discovery._udp.local', interval: mdnsInterval })] }
      : {},
    services: {
      ...fullServices({ ...full, dht: full.dht ?? secret !== '' }),
      ...portMapping && beyond
        ? { portMapping: uPnPNAT({ portMappingDescription: 'pinswarm', autoConfirmAddress: true }) }
        : {}
    }
  }
}
