/** Creates the components of a full peer from its configuration. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { memberComponents } from '../src/cluster/assembly/default-components.ts'
import type { MemberNetwork } from '../src/cluster/assembly/network-components.ts'
import { memberNetwork } from '../src/cluster/assembly/network-components.ts'
import type { PeerComponents, PeerContext, PeerOptions } from '../src/cluster/components.ts'
import type { PeerTracing } from '../src/cluster/traced-components.ts'
import type { ComponentLogger, Startable } from '../src/component.ts'
import { longestTimer } from '../src/component.ts'
import type { Config } from '../src/config/config.ts'
import { isSynced } from '../src/config/sections/datastore.ts'
import { informers } from '../src/informer/index.ts'
import type { IpfsConnector } from '../src/ipfs/ipfs.ts'
import { KuboConnector } from '../src/ipfs/kubo/kubo.ts'
import { withMembers } from '../src/ipfs/kubo/member-fetch.ts'
import type { Measures } from '../src/observations/measures.ts'
import type { Store } from '../src/store/store.ts'
import { shareWithin } from '../src/tracker/share/share-keeper.ts'
import { isWebRtcDirect } from '../src/transport/addresses.ts'
import { Bootstrap } from '../src/transport/dial/bootstrap.ts'
import type { Libp2pTransport } from '../src/transport/libp2p/libp2p.ts'
import { createLibp2pTransport } from '../src/transport/libp2p/libp2p.ts'
import { version } from '../src/version.ts'
import { readCertificate } from './apis/certificate-files.ts'
import type { Folder } from './folder/folder.ts'
import type { Identity } from './folder/identity.ts'
import { openHelia } from './ipfs/helia-node.ts'
import { nodeKuboPost } from './ipfs/kubo-post.ts'
import { diskFree } from './system/disk-free.ts'
import { directCertificate } from './transport/direct-certificate.ts'
import { nodeTransports } from './transport/node-transports.ts'

export interface AssembleComponents {
  readonly config: Config
  readonly identity: Identity
  readonly folder: Folder
  readonly logger: ComponentLogger
  readonly store: Store
  /** Registry in which the components record their metrics. */
  readonly measures: Measures
  /** Tracing is disabled if omitted. */
  readonly tracing?: PeerTracing | undefined
  /** Addresses of previously known peers (from the peerstore file) and of bootstrap peers. */
  readonly knownAddresses: readonly Multiaddr[]
}

export interface Assembled {
  readonly transport: Libp2pTransport
  readonly components: PeerComponents
  readonly options: PeerOptions
  readonly network: MemberNetwork
  /** Returns the peer's context. Throws if no peer has been created from `components` yet. */
  readonly context: () => PeerContext
}

interface OpenConnector {
  readonly connector: IpfsConnector
  readonly services: readonly Startable[]
}

async function openConnector (
  { config, folder, logger, measures }: AssembleComponents,
  { content: members, ipfsAddresses }: MemberNetwork
): Promise<OpenConnector> {
  const ipfs = config.ipfsConnector
  if (ipfs.kind === 'helia') {
    const { storageMax, network, pinTimeout, sync } = ipfs.helia
    return {
      services: [],
      connector: await openHelia(
        folder.at(ipfs.helia.folder),
        { logger, measures, members },
        { storageMax: BigInt(storageMax), network, pinTimeout, sync, sources: ipfsAddresses }
      )
    }
  }
  const {
    nodeMultiaddress,
    nodeAuthorization,
    ipfsRequestTimeout,
    pinTimeout,
    unpinTimeout,
    repogcTimeout,
    unpinDisable
  } = ipfs.ipfshttp
  const poster = nodeKuboPost()
  const connector = new KuboConnector(
    nodeMultiaddress,
    { logger, measures },
    {
      requestTimeout: ipfsRequestTimeout,
      pinTimeout,
      unpinTimeout,
      repoGcTimeout: repogcTimeout,
      unpinDisable,
      authorization: nodeAuthorization,
      post: poster.post,
      ask: poster.ask,
      freeAt: diskFree
    }
  )
  return {
    connector: withMembers({ connector, members, logger }),
    services: [{
      start: async () => {},
      stop: async () => {
        poster.close()
      }
    }]
  }
}

async function openTransport (
  { config: { cluster }, identity, folder, logger }: AssembleComponents
): Promise<Libp2pTransport> {
  const { listenMultiaddress: listen, connectionManager, pubsub, tlsCertFile, tlsKeyFile } = cluster
  const tls = await readCertificate(folder, 'cluster.tls', tlsCertFile, tlsKeyFile)
  const certificate = listen.some(isWebRtcDirect) ? await directCertificate(folder.at('webrtc-direct.pem')) : undefined
  return await createLibp2pTransport(
    {
      privateKey: identity.privateKey,
      logger,
      ...nodeTransports({
        logger,
        listen,
        tls,
        certificate,
        secret: cluster.secret,
        mdnsInterval: cluster.mdnsInterval,
        relayHop: cluster.enableRelayHop
      })
    },
    {
      listen,
      announce: cluster.announceMultiaddress,
      noAnnounce: cluster.noAnnounceMultiaddress,
      secret: cluster.secret,
      previousSecrets: cluster.previousSecrets,
      agentVersion: `pinswarm/${version}`,
      highWater: connectionManager.highWater,
      lowWater: connectionManager.lowWater,
      gracePeriod: connectionManager.gracePeriod,
      dialTimeout: Math.min(cluster.dialPeerTimeout, longestTimer),
      pubsub: {
        heartbeatInterval: pubsub.heartbeatInterval,
        dFactor: pubsub.dFactor,
        historyLength: pubsub.historyLength,
        historyGossip: pubsub.historyGossip,
        seenTtl: pubsub.seenMessagesTtl,
        floodPublish: pubsub.floodPublish,
        peerExchange: !cluster.followerMode
      }
    }
  )
}

export const peerOptions = (
  { config: { cluster, ipfsConnector: ipfs, pinTracker: { stateless: { maxStorage, ...stateless } } } }: Pick<
    AssembleComponents,
    'config'
  >
): PeerOptions => ({
  peername: cluster.peername,
  replicationFactorMin: cluster.replicationFactorMin,
  replicationFactorMax: cluster.replicationFactorMax,
  stateSyncInterval: cluster.stateSyncInterval,
  pinRecoverInterval: cluster.pinRecoverInterval,
  monitorPingInterval: cluster.monitorPingInterval,
  pinOnlyOnTrustedPeers: cluster.pinOnlyOnTrustedPeers,
  pinOnlyOnUntrustedPeers: cluster.pinOnlyOnUntrustedPeers,
  disableRepinning: cluster.disableRepinning,
  allowLightPeers: cluster.allowLightPeers,
  followerMode: cluster.followerMode,
  connectSwarmsDelay: ipfs.kind === 'ipfshttp' ? ipfs.ipfshttp.connectSwarmsDelay : undefined,
  informerTriggerInterval: ipfs.kind === 'ipfshttp'
    ? ipfs.ipfshttp.informerTriggerInterval
    : ipfs.helia.informerTriggerInterval,
  tracker: { ...stateless, share: maxStorage === 0 ? undefined : shareWithin(maxStorage) }
})

/** Creates the components without starting them. The caller keeps ownership of the store. */
export async function assemble (components: AssembleComponents): Promise<Assembled> {
  const { config, logger, store, measures, tracing } = components
  const { crdt } = config.consensus
  const transport = await openTransport(components)
  const network = memberNetwork(
    { transport, logger },
    { monitor: { checkInterval: config.monitor.pubsubmon.checkInterval } }
  )
  const { connector, services } = await openConnector(components, network)
  const { disk, pinqueue, tags } = config.informer
  let context: PeerContext | undefined
  const captureContext = (peer: PeerContext): Startable => {
    context = peer
    return { start: async () => {}, stop: async () => {} }
  }
  return {
    transport,
    network,
    context: () => {
      if (context === undefined) throw new Error('the peer is not made yet')
      return context
    },
    options: peerOptions(components),
    components: memberComponents({
      network,
      store,
      connector,
      services: [...services, captureContext],
      measures,
      tracing,
      logger,
      contentStore: { kind: config.ipfsConnector.kind === 'helia' ? 'helia' : 'kubo' },
      informers: [
        ...disk === undefined ? [] : [informers.disk(disk)],
        ...pinqueue === undefined ? [] : [informers.pinqueue(pinqueue)],
        ...tags === undefined ? [] : [informers.tags(tags)]
      ],
      bootstrap: new Bootstrap(
        { transport, logger },
        {
          peerAddresses: config.cluster.peerAddresses,
          knownAddresses: components.knownAddresses,
          lowWater: config.cluster.connectionManager.lowWater,
          dialTimeout: Math.min(config.cluster.dialPeerTimeout, longestTimer)
        }
      )
    }, {
      allocator: { allocateBy: config.allocator.balanced.allocateBy },
      crdt: {
        clusterName: crdt.clusterName,
        trustedPeers: crdt.trustedPeers,
        batching: crdt.batching,
        repairInterval: crdt.repairInterval,
        rebroadcastInterval: crdt.rebroadcastInterval,
        peersetMetric: crdt.peersetMetric,
        namespace: crdt.datastoreNamespace,
        sync: isSynced(config.datastore.leveldb)
      }
    })
  }
}
