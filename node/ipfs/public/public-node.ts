/**
 * The libp2p node on the public IPFS network, with its DHT client. It runs neither libp2p's AutoNAT service nor its
 * random walk (docs/contributors/design.md). Only peers with `network: "public"` load this module.
 */
import { circuitRelayServer, circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import { dcutr } from '@libp2p/dcutr'
import { identify, identifyPush } from '@libp2p/identify'
import type { PrivateKey } from '@libp2p/interface'
import type { KadDHT } from '@libp2p/kad-dht'
import { kadDHT } from '@libp2p/kad-dht'
import { noise } from '@libp2p/noise'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { uPnPNAT } from '@libp2p/upnp-nat'
import { webSockets } from '@libp2p/websockets'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import type { Libp2p } from 'libp2p'
import { createLibp2p } from 'libp2p'
import { withTimeout } from '../../../src/async/signals.ts'
import type { ComponentLogger, Logger } from '../../../src/component.ts'
import { errorText, systemClock } from '../../../src/component.ts'
import type { HeliaConfig } from '../../../src/config/sections/helia.ts'
import { defaultPublicListen, defaultPublicPort } from '../../../src/config/sections/helia.ts'
import { listenFailureIn } from '../../../src/foreign-errors.ts'
import { isLoopback, isRelayed } from '../../../src/transport/addresses.ts'
import { noRandomWalk } from '../../../src/transport/libp2p/full-services.ts'
import { datastoreOf } from '../../../src/transport/libp2p/node.ts'
import { boundDatastore } from '../../../src/transport/libp2p/patches/bounded-datastore.ts'
import { leftoverTimers } from '../../../src/transport/libp2p/patches/leftover-timers.ts'
import { muxer } from '../../../src/transport/libp2p/patches/yamux-window.ts'
import { ownAddresses } from '../../../src/transport/own-addresses.ts'
import { noiseCrypto } from '../../transport/noise-crypto.ts'
import { type AddressGuard, addressGuard, mayBePublic } from '../dht/address-guard.ts'
import { dhtProtocol } from '../dht/messages.ts'
import type { SavedServers } from './bootstrap.ts'
import { stayConnected } from './bootstrap.ts'
import { publicNetworkNotice } from './notice.ts'

export type PublicLibp2p = Libp2p<{ dht: KadDHT }>

export interface PublicNodeComponents {
  readonly key: PrivateKey
  readonly saved: SavedServers
  readonly logger: ComponentLogger
}

export interface PublicNode {
  /** The running node. It dials public addresses only, apart from the configured ones. */
  readonly libp2p: PublicLibp2p
  readonly settings: HeliaConfig
  readonly stop: () => Promise<void>
}

const maxConnections = 300
const dialTimeout = 15_000
/** Number of ports, from the default one upwards, that are tried before the system chooses one. */
const portRange = 10

async function startLibp2p (
  key: PrivateKey,
  guard: AddressGuard,
  { listenMultiaddress: listen, announceMultiaddress: announce, dhtServer, relayServer }: HeliaConfig
): Promise<PublicLibp2p> {
  const mapsPorts = announce.length === 0 && listen.some((address) => !isLoopback(address) && !isRelayed(address))
  const node = await createLibp2p({
    start: false,
    privateKey: key,
    addresses: { listen: listen.map(String), announce: announce.map(String) },
    transports: [tcp(), webSockets(), circuitRelayTransport()],
    connectionEncrypters: [noise({ crypto: noiseCrypto })],
    streamMuxers: [muxer({ streamOptions: { maxStreamWindowSize: 4_194_304, maxReadBufferLength: 8_388_608 } })],
    connectionGater: { denyDialMultiaddr: async (address) => !await guard(address) },
    connectionManager: { maxConnections },
    connectionMonitor: { pingInterval: 30_000, pingTimeout: { minTimeout: 30_000 } },
    services: {
      noRandomWalk,
      ownAddresses: ownAddresses(),
      identify: identify(),
      identifyPush: identifyPush(),
      ping: ping({ maxOutboundStreams: 4 }),
      dcutr: dcutr(),
      dht: kadDHT({
        protocol: dhtProtocol,
        clientMode: !dhtServer,
        peerInfoMapper: (peer) => ({ ...peer, multiaddrs: peer.multiaddrs.filter(mayBePublic) })
      }),
      ...relayServer ? { relay: circuitRelayServer() } : {},
      ...mapsPorts ? { portMapping: uPnPNAT({ portMappingDescription: 'pinswarm', autoConfirmAddress: true }) } : {}
    }
  })
  boundDatastore(
    datastoreOf(node),
    () => new Set([node.peerId, ...node.getPeers()].map((peer) => `/peers/${peer.toCID().toString()}`))
  )
  await node.start()
  return node
}

/** Starts the node. If the default port is taken, uses the next free one. Configured addresses are never replaced. */
async function listen (
  key: PrivateKey,
  guard: AddressGuard,
  settings: HeliaConfig,
  log: Logger
): Promise<PublicLibp2p> {
  const isDefault = settings.listenMultiaddress.join() === defaultPublicListen.join()
  for (let offset = 0;; offset++) {
    const port = offset < portRange ? defaultPublicPort + offset : 0
    const listenMultiaddress = isDefault
      ? defaultPublicListen.map((address) => multiaddr(address.toString().replace(/\d+$/, String(port))))
      : settings.listenMultiaddress
    try {
      const node = await startLibp2p(key, guard, { ...settings, listenMultiaddress })
      if (offset > 0) {
        log.warn(
          `port ${defaultPublicPort} is in use, so the public IPFS node listens on ${
            port === 0 ? 'a random port' : `port ${port}`
          }. To choose its port, set ipfs_connector.helia.listen_multiaddress`
        )
      }
      return node
    } catch (cause) {
      const { isTaken, reason: failure } = listenFailureIn(errorText(cause))
      if (isTaken && isDefault && port !== 0 && settings.announceMultiaddress.length === 0) continue
      const reason = isTaken ? 'a port is in use' : failure
      throw new Error(
        `the public IPFS node cannot listen on ${listenMultiaddress.join(', ')}: ${reason}. `
          + 'Change ipfs_connector.helia.listen_multiaddress',
        { cause }
      )
    }
  }
}

/** Returns the dialed address of each connected DHT server. */
async function connectedServers (node: PublicLibp2p): Promise<Multiaddr[]> {
  const found = await Promise.all(
    node.getConnections().map(async ({ direction, remotePeer, remoteAddr }) => {
      if (direction !== 'outbound' || isRelayed(remoteAddr)) return []
      const peer = await node.peerStore.get(remotePeer).catch(() => undefined)
      return peer?.protocols.includes(dhtProtocol) === true ? [remoteAddr] : []
    })
  )
  return found.flat()
}

/** Starts the node. It joins the DHT in the background. */
export async function openPublicNode (
  { key, saved, logger }: PublicNodeComponents,
  settings: HeliaConfig
): Promise<PublicNode> {
  const log = logger.forComponent('ipfs-network')
  const guard = addressGuard([...settings.listenMultiaddress.filter(isRelayed), ...settings.bootstrap])
  const libp2p = await listen(key, guard, settings, log)
  for (const line of publicNetworkNotice(settings)) log.info('%s', line)
  const endTimers = leftoverTimers(libp2p)
  const stopped = new AbortController()
  const joining = stayConnected(
    {
      servers: async () => await connectedServers(libp2p),
      dial: async (address, signal) =>
        await withTimeout(systemClock, dialTimeout, { signal }, async (options) => await libp2p.dial(address, options)),
      saved,
      clock: systemClock,
      log
    },
    settings.bootstrap,
    stopped.signal
  )
  const stop = async (): Promise<void> => {
    stopped.abort(new Error('the public IPFS node has stopped'))
    await joining
    await libp2p.stop()
    endTimers()
  }
  let stopping: Promise<void> | undefined
  return { libp2p, settings, stop: async () => await (stopping ??= stop()) }
}
