/** Assembles and configures the libp2p node for the private network. */
import { circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import type { GossipSub } from '@libp2p/gossipsub'
import { gossipsub } from '@libp2p/gossipsub'
import type { Identify } from '@libp2p/identify'
import { identify, identifyPush } from '@libp2p/identify'
import { noise } from '@libp2p/noise'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { ping } from '@libp2p/ping'
import type { Datastore } from 'interface-datastore'
import type { Libp2p } from 'libp2p'
import { createLibp2p } from 'libp2p'
import { systemClock } from '../../../base/component.ts'
import { hiddenBy, listenOrder } from '../addresses.ts'
import { DialOrder } from '../dial/dial-order.ts'
import { longestDial, withDialTimeout } from '../dial/dial-timeout.ts'
import type { Libp2pComponents, Libp2pTransportOptions } from '../libp2p-options.ts'
import { parseSecret } from '../pnet/secret.ts'
import type { SecretWatch } from '../pnet/wrong-secret.ts'
import { needMembers } from '../private-members.ts'
import { relayReservations } from '../relay-reservations.ts'
import { Membership } from '../webrtc/membership.ts'
import { boundDatastore } from './patches/bounded-datastore.ts'
import { muxer } from './patches/yamux-window.ts'
import type { PeerBans } from './peer-bans.ts'
import { gossipOptions } from './pubsub.ts'
import type { StreamWrapper } from './stream.ts'

/** Maximum receive window and read buffer size of one stream, in bytes. */
const streamWindow = 2_097_152
const streamBuffer = 8_388_608
/** The delay in ms before an inbound connection is refused because the member list excludes the peer. */
const refusalDelay = 1000
const day = 86_400_000
export const defaultHighWater = 400

export type PeerNode = Libp2p<{ pubsub: GossipSub, identify: Identify, dataConnections?: StreamWrapper }>

/** Returns libp2p's limit, which is only a last resort, because the `Connections` class normally trims much earlier. */
const maxConnectionsFor = (highWater: number): number => 2 * highWater

/** Creates the node without starting it. */
export async function createNode (
  components: Libp2pComponents,
  options: Libp2pTransportOptions,
  { watch, bans }: { readonly watch: SecretWatch, readonly bans: Pick<PeerBans, 'isRefused' | 'isExcluded'> }
): Promise<PeerNode> {
  const secret = parseSecret(options.secret)
  const previous = (options.previousSecrets ?? []).flatMap((text) => parseSecret(text) ?? [])
  const {
    announce = [],
    noAnnounce = [],
    highWater = defaultHighWater,
    dialTimeout = 3000,
    agentVersion = 'pinswarm'
  } = options
  const hidden = hiddenBy(noAnnounce)
  const self = peerIdFromPrivateKey(components.privateKey)
  const members = new Membership({ secret, previous, watch, self, invitations: components.invitations })
  const order = new DialOrder()
  const { connectionGater: { denyInboundEncryptedConnection, denyOutboundEncryptedConnection }, ...guards } =
    members.guards
  const node = await createLibp2p({
    start: false,
    privateKey: components.privateKey,
    nodeInfo: { userAgent: agentVersion },
    addresses: {
      listen: listenOrder(options.listen).map(String),
      announce: announce.map(String),
      announceFilter: (addresses) => addresses.filter((address) => !hidden(address))
    },
    transports: [...components.transports, circuitRelayTransport()].map((create) =>
      order.watch(withDialTimeout(members.guard(create), dialTimeout))
    ),
    connectionEncrypters: [noise(components.noiseCrypto === undefined ? {} : { crypto: components.noiseCrypto })],
    streamMuxers: [
      muxer({
        maxInboundStreams: 4096,
        maxOutboundStreams: 4096,
        maxEarlyStreams: 256,
        streamOptions: { maxStreamWindowSize: streamWindow, maxReadBufferLength: streamBuffer }
      })
    ],
    ...guards,
    connectionGater: {
      denyDialMultiaddr: (address) => watch.isPaused(address),
      denyDialPeer: (peer) => bans.isRefused(peer),
      filterMultiaddrForPeer: () => true,
      denyInboundEncryptedConnection: async (peer, connection) => {
        // Wait before refusing a peer that the member list excludes. The peer may be new, and the record that adds it
        // to the list may be about to arrive. Also, peers of earlier releases redial immediately after a refusal.
        if (bans.isExcluded(peer)) await systemClock.sleep(refusalDelay)
        return bans.isRefused(peer) || await denyInboundEncryptedConnection?.(peer, connection) === true
      },
      denyOutboundEncryptedConnection: async (peer, connection) =>
        bans.isRefused(peer) || await denyOutboundEncryptedConnection?.(peer, connection) === true
    },
    connectionManager: {
      maxConnections: maxConnectionsFor(highWater),
      dialTimeout,
      addressDialTimeout: longestDial(dialTimeout),
      addressSorter: order.compare,
      // Allow many inbound connections per host, because many peers may share one host or NAT.
      inboundConnectionThreshold: 1000,
      maxIncomingPendingConnections: 200
    },
    connectionMonitor: { pingInterval: 15_000, pingTimeout: { minTimeout: 20_000 } },
    // Disable libp2p's address expiry, which counts from when an address was first stored, even if the peer is still
    // connected. dial/peer-expiry.ts handles expiry instead.
    peerStore: { maxAddressAge: Infinity, maxPeerAge: 7 * day },
    ...components.peerDiscovery === undefined ? {} : { peerDiscovery: components.peerDiscovery },
    ...components.datastore === undefined ? {} : { datastore: components.datastore },
    ...components.dns === undefined ? {} : { dns: components.dns },
    services: {
      identify: identify(),
      identifyPush: identifyPush(),
      // The connection monitor sends its next ping before the previous one has timed out. With the default limit of one
      // stream, that closes the connection to a peer that is only slow.
      ping: ping({ maxOutboundStreams: 4 }),
      relayReservations: relayReservations(),
      ...components.services,
      pubsub: gossipsub(gossipOptions(options.pubsub))
    }
  })
  if (components.datastore === undefined) {
    boundDatastore(
      datastoreOf(node),
      () => new Set([self, ...node.getPeers()].map((peer) => `/peers/${peer.toCID().toString()}`))
    )
  }
  return node
}

/** Private properties of the libp2p node that this module uses. */
export const nodeMembers = ['components.datastore', 'components.connectionManager.setMaxConnections'] as const

/** Returns the datastore that libp2p created and shares between its components. */
export function datastoreOf (node: object): Datastore {
  needMembers('libp2p', node, nodeMembers)
  return (node as { readonly components: { readonly datastore: Datastore } }).components.datastore
}

/** Changes libp2p's limit on connections to the one for another high watermark. */
export function limitConnections (node: object, highWater: number): void {
  needMembers('libp2p', node, nodeMembers)
  const { components } = node as {
    readonly components: { connectionManager: { setMaxConnections: (max: number) => void } }
  }
  components.connectionManager.setMaxConnections(maxConnectionsFor(highWater))
}
