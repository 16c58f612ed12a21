/** Creates the peer of a server, with CRDT or Raft consensus. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { type AbortOptions, systemClock } from '../../src/base/component.ts'
import type { Measures } from '../../src/base/observations/measures.ts'
import { balancedAllocator } from '../../src/cluster/allocator/balanced.ts'
import { libp2pCrdt } from '../../src/cluster/assembly/libp2p-crdt.ts'
import type { PeerComponents } from '../../src/cluster/components.ts'
import { ClusterPeer } from '../../src/cluster/peer.ts'
import type { PeerTracing } from '../../src/cluster/traced-components.ts'
import { createAdder } from '../../src/content/adder/unixfs.ts'
import { Recorder } from '../../src/features/alerts/recorder.ts'
import { pinEditor } from '../../src/features/editing/pin-editor.ts'
import { Replication } from '../../src/features/repair/replication.ts'
import type { IpfsConnector } from '../../src/model/blocks/connector.ts'
import type { ServerTrait } from '../../src/network/monitor/metric.ts'
import { Bootstrap } from '../../src/network/transport/dial/bootstrap.ts'
import { RaftConsensus } from '../../src/pinset/consensus/raft/raft-consensus.ts'
import { HeadRelay } from '../../src/pinset/crdt-map/relay/head-relay.ts'
import type { RelayHost } from '../../src/pinset/crdt-map/relay/relay.ts'
import { bootstrapOptions, configuredInformers, crdtOptions, peerOptions } from '../component-options.ts'
import { readStateReset } from '../folder/state-reset.ts'
import type { OpenedConnector } from '../ipfs/open-connector.ts'
import { isExternal, reachesAllServers } from '../ipfs/public/external-content.ts'
import type { FeatureHooks } from './hooks.ts'
import type { Network } from './network.ts'
import type { RunOptions } from './run-options.ts'
import type { Storage } from './storage.ts'

export interface ServerComponents extends RunOptions, Storage, Network {
  readonly ipfs: OpenedConnector
  readonly measures: Measures
  readonly tracing: PeerTracing | undefined
}

export interface ServerPeer {
  readonly peer: ClusterPeer<Replication>
  /** Records the cluster's history. It is created together with the peer, because it wraps the consensus hooks. */
  readonly recorder: Recorder
  /** Requests the CRDT heads of another peer, which need not be trusted. Returns undefined with Raft consensus. */
  readonly headsOf: (peer: PeerId) => Promise<readonly CID[] | undefined>
}

/** Creates the peer. `connector` is either `components.ipfs.connector` or a wrapper around it. */
export async function createServerPeer (
  components: ServerComponents,
  connector: IpfsConnector,
  featureHooks: FeatureHooks
): Promise<ServerPeer> {
  const { initialConfig: config, logger, store, raft, ipfs, measures, tracing, knownAddresses } = components
  const { transport, monitor, lanes, exchange, stateBlocks } = components
  const resetAt = await readStateReset(components.folder)
  // `clusterUsed`, `recorder`, `isWriter` and `isOutside` refer to `peer`, which is declared below. This is safe,
  // because they read it only after the peer has started.
  const clusterUsed = async (abort: AbortOptions): Promise<number> => {
    const servers = [...(await peer.peerStorage(abort)).values()]
    return servers.reduce((sum, { repoSize, reclaimable = 0n }) => sum + Number(repoSize - reclaimable), 0)
  }
  const log = logger.forComponent('service')
  const recorder = new Recorder({ cluster: () => peer, store, clock: systemClock, log, clusterUsed })
  const isWriter = (): boolean => peer.consensus.trust.includesSelf?.() !== false
  let headRelay: HeadRelay | undefined
  const relay = (host: RelayHost): HeadRelay => headRelay = new HeadRelay(host, transport, { resetAt, isWriter })
  const consensus: PeerComponents['consensus'] = ({ hooks }) => {
    const shared = { transport, logger, tracer: tracing?.tracer, hooks: recorder.hooks(hooks) }
    return raft === undefined
      ? libp2pCrdt({ ...shared, monitor, store, exchange, stateBlocks, measures, relay }, crdtOptions(config))
      : new RaftConsensus(
        { ...shared, storage: raft.storage, addressBook: transport, clock: systemClock },
        raft.options
      )
  }
  const isOutside: PeerComponents['isExternal'] = async (...args) => {
    const { pinset } = peer.consensus.log
    const reachesAll = (): boolean => reachesAllServers(transport, peer.members())
    const sources = { pinset, connector: ipfs.connector, members: lanes.probes, reachesAll, clock: systemClock }
    return await isExternal(sources, ...args)
  }
  const traits = (): readonly ServerTrait[] => [
    ...featureHooks.isPublic() ? ['public'] as const : [],
    ...featureHooks.hasPublishingJob() ? ['jobs'] as const : [],
    ...components.config().cluster.portable ? ['portable'] as const : []
  ]
  const peer: ClusterPeer<Replication> = new ClusterPeer(
    {
      transport: components.limitedTransport,
      monitor,
      store,
      services: [featureHooks.enforceList, ...ipfs.services, exchange, ...lanes.services],
      connector,
      contentStore: { kind: config.ipfsConnector.kind === 'helia' ? 'helia' : 'kubo' },
      consensus,
      informers: [...configuredInformers(config), ...components.informers ?? []],
      allocator: components.allocator ?? balancedAllocator({ allocateBy: config.allocator.balanced.allocateBy }),
      adder: createAdder,
      pinEditor: pinEditor({ keepsVersion: featureHooks.keepsVersion, onErased: featureHooks.onErased }),
      handlers: { ...featureHooks.sharingHandlers, ...featureHooks.jobHandlers },
      admission: featureHooks.admission,
      isExternal: ipfs.publicNode && isOutside,
      bootstrap: new Bootstrap({ transport, logger }, { ...bootstrapOptions(config), knownAddresses }),
      addressBook: transport,
      measures,
      tracing,
      logger
    },
    { ...peerOptions(config), ipnsAddresses: featureHooks.ipnsAddresses, traits },
    (parts) => new Replication(parts)
  )
  return { peer, recorder, headsOf: async (id) => (await headRelay?.request(id))?.current }
}
