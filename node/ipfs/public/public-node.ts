/**
 * The libp2p node on the public IPFS network, with its DHT client. It runs neither libp2p's AutoNAT service nor its
 * random walk (docs/contributors/design.md). Only peers with `network: "public"` load this module.
 */
import { circuitRelayServer, circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import { dcutr } from '@libp2p/dcutr'
import { identify, identifyPush } from '@libp2p/identify'
import type { PeerId, PrivateKey } from '@libp2p/interface'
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
import { setMaxListeners } from 'node:events'
import { withTimeout } from '../../../src/base/async/signals.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { LruMap } from '../../../src/base/collections/bounded-map.ts'
import type { ComponentLogger, Logger } from '../../../src/base/component.ts'
import { errorText, systemClock } from '../../../src/base/component.ts'
import { peerIdToBytes } from '../../../src/base/encoding/peer-ids.ts'
import { listenFailureIn } from '../../../src/base/foreign-errors.ts'
import type { HeliaConfig } from '../../../src/config/sections/helia.ts'
import { defaultPublicListen, defaultPublicPort } from '../../../src/config/sections/helia.ts'
import { isLoopback, isRelayed, withoutPeer } from '../../../src/network/transport/addresses.ts'
import { noRandomWalk } from '../../../src/network/transport/libp2p/full-services.ts'
import { datastoreOf } from '../../../src/network/transport/libp2p/node.ts'
import { boundDatastore } from '../../../src/network/transport/libp2p/patches/bounded-datastore.ts'
import { clearLeftoverTimers } from '../../../src/network/transport/libp2p/patches/leftover-timers.ts'
import { muxer } from '../../../src/network/transport/libp2p/patches/yamux-window.ts'
import { ownAddresses } from '../../../src/network/transport/own-addresses.ts'
import { noiseCrypto } from '../../transport/noise-crypto.ts'
import { type AddressGuard, addressGuard, dialNode, dialOrder, mayBePublic } from '../dht/address-guard.ts'
import { dhtProtocol, encodeFindNode, request } from '../dht/messages.ts'
import type { BootstrapComponents, SavedServers } from './bootstrap.ts'
import { stayConnected } from './bootstrap.ts'
import { maxConnections, trimConnections } from './connection-trimmer.ts'
import { HttpClient } from './http-client.ts'
import { publicNetworkNotice } from './notice.ts'
import { Router } from './router.ts'

export type PublicLibp2p = Libp2p<{ dht: KadDHT }>

export interface PublicNodeComponents {
  readonly key: PrivateKey
  readonly saved: SavedServers
  /** Returns the IPFS addresses of the other members. */
  readonly sources: () => readonly Multiaddr[]
  readonly logger: ComponentLogger
}

export interface PublicNode {
  /** The running node. It dials public addresses only, apart from the configured ones. */
  readonly libp2p: PublicLibp2p
  readonly settings: HeliaConfig
  readonly guard: Pick<AddressGuard, 'trust'>
  readonly http: HttpClient
  readonly routers: readonly Router[]
  /** Remembers nodes through which the DHT may be joined if the bootstrappers are gone. */
  readonly suggest: (addresses: readonly Multiaddr[]) => void
  readonly stop: () => Promise<void>
}

/** Times in ms. */
const dialTimeout = 15_000
const routerTimeout = 40_000
const maxSuggested = 100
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
    transports: [guard.checkingNames(tcp()), guard.checkingNames(webSockets()), circuitRelayTransport()],
    connectionEncrypters: [noise({ crypto: noiseCrypto })],
    streamMuxers: [muxer({ streamOptions: { maxStreamWindowSize: 4_194_304, maxReadBufferLength: 8_388_608 } })],
    connectionGater: { denyDialMultiaddr: (address) => !guard.allows(address) },
    connectionManager: { maxConnections, addressSorter: dialOrder, resolvers: { dnsaddr: guard.dnsaddr } },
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

/** Asks the delegated routers for DHT servers near this node, and returns their addresses. */
async function routedServers (routers: readonly Router[], self: PeerId, outer: AbortSignal): Promise<Multiaddr[]> {
  const found = await withTimeout(systemClock, routerTimeout, { signal: outer }, async ({ signal }) => {
    return await Promise.all(routers.map(async (router) => await toArray(router.dhtServers(self, signal))))
  })
  return found.flat().flatMap(({ peer, addresses }) =>
    peer === undefined ? [] : addresses.map((address) => multiaddr(`${withoutPeer(address)}/p2p/${peer.toString()}`))
  )
}

/** Starts the node. It joins the DHT in the background. */
export async function openPublicNode (
  { key, saved, sources, logger }: PublicNodeComponents,
  settings: HeliaConfig
): Promise<PublicNode> {
  const log = logger.forComponent('ipfs-network')
  const guard = addressGuard([...settings.listenMultiaddress.filter(isRelayed), ...settings.bootstrap])
  const libp2p = await listen(key, guard, settings, log)
  for (const line of publicNetworkNotice(settings)) log.info('%s', line)
  const clock = systemClock
  const tasks = new TaskGroup({ clock, log })
  setMaxListeners(0, tasks.signal)
  const http = new HttpClient([...settings.delegatedRouters, ...settings.fallbackGateways], clock)
  const routers = settings.delegatedRouters.map((url) => new Router({ http, clock, log }, url))
  const suggested = new LruMap<string, Multiaddr>(maxSuggested)
  const suggest = (addresses: readonly Multiaddr[]): void => {
    for (const address of addresses) suggested.set(address.toString(), address)
  }
  const bootstrap: BootstrapComponents = {
    servers: async () => await connectedServers(libp2p),
    probe: async (addresses, signal) =>
      await withTimeout(clock, dialTimeout, { signal }, async (options) => {
        const { remotePeer } = await dialNode(libp2p, addresses, options.signal)
        await request(libp2p, remotePeer, dhtProtocol, [encodeFindNode(peerIdToBytes(libp2p.peerId))], options)
      }),
    candidates: () => [...suggested.values(), ...sources()],
    askRouters: async (signal) => await routedServers(routers, libp2p.peerId, signal),
    saved,
    clock,
    log
  }
  tasks.spawn('joining the DHT', async ({ signal }) => await stayConnected(bootstrap, settings.bootstrap, signal))
  trimConnections(libp2p, tasks)
  const stop = async (): Promise<void> => {
    await tasks.stop(new Error('the public IPFS node has stopped'))
    http.close()
    await libp2p.stop()
    clearLeftoverTimers(libp2p)
  }
  let stopping: Promise<void> | undefined
  return { libp2p, settings, guard, http, routers, suggest, stop: async () => await (stopping ??= stop()) }
}
