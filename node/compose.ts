/** Assembles a Node.js peer: creates its components and starts them in order. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { alertRoutes, historyRoutes } from '../src/api/routes/history.ts'
import { settingsRoutes } from '../src/api/routes/settings.ts'
import { type AbortOptions, type ComponentLogger, systemClock } from '../src/base/component.ts'
import { newMeasures } from '../src/base/observations/measures.ts'
import type { Allocator } from '../src/cluster/allocator/allocator.ts'
import { balancedAllocator } from '../src/cluster/allocator/balanced.ts'
import { libp2pCrdt } from '../src/cluster/assembly/libp2p-crdt.ts'
import { StopStack } from '../src/cluster/assembly/stop-stack.ts'
import { openFormerPins } from '../src/cluster/former-pins.ts'
import type { InformerFactory } from '../src/cluster/informer/index.ts'
import { ipfsSources } from '../src/cluster/ipfs/ipfs-sources.ts'
import { ClusterPeer, type Peer } from '../src/cluster/peer.ts'
import type { PeerTracing } from '../src/cluster/traced-components.ts'
import type { Config } from '../src/config/config.ts'
import { createAdder } from '../src/content/adder/unixfs.ts'
import type { HeliaBackend } from '../src/content/ipfs/embedded/backend.ts'
import { HeliaConnector } from '../src/content/ipfs/embedded/helia.ts'
import { ListEnforcer, withoutRefused } from '../src/features/access/enforcer.ts'
import type { ListManager } from '../src/features/access/list-manager.ts'
import type { ListSigner } from '../src/features/access/list-signer.ts'
import { loadListedTabs } from '../src/features/access/listed-tabs.ts'
import { peerProblems } from '../src/features/alerts/problem-sources.ts'
import { Recorder } from '../src/features/alerts/recorder.ts'
import { pinEditor } from '../src/features/editing/pin-editor.ts'
import { Replication } from '../src/features/repair/replication.ts'
import { Scrub } from '../src/features/repair/scrub/scrub.ts'
import type { Rewards } from '../src/features/rewards/rewards.ts'
import { contentLanes } from '../src/network/bandwidth/content-lanes.ts'
import { BandwidthLimits } from '../src/network/bandwidth/limits.ts'
import { bitswapExchange } from '../src/network/exchange/bitswap.ts'
import { ServedBlocks } from '../src/network/exchange/served-blocks.ts'
import { pubsubMonitor } from '../src/network/monitor/pubsub-monitor.ts'
import { isWebRtcDirect } from '../src/network/transport/addresses.ts'
import { Bootstrap } from '../src/network/transport/dial/bootstrap.ts'
import { createLibp2pTransport, type Libp2pTransport } from '../src/network/transport/libp2p/libp2p.ts'
import { RaftConsensus } from '../src/pinset/consensus/raft/raft-consensus.ts'
import { HeadRelay } from '../src/pinset/crdt-map/relay/head-relay.ts'
import type { RelayHost } from '../src/pinset/crdt-map/relay/relay.ts'
import { readCertificate } from './apis/certificate-files.ts'
import { resolvedInvitation } from './apis/invitation.ts'
import {
  bootstrapOptions,
  configuredInformers,
  crdtOptions,
  peerOptions,
  transportOptions
} from './component-options.ts'
import { mayCreateList } from './features/access/new-list.ts'
import { openListSigner } from './features/access/open-signer.ts'
import { serverMembership } from './features/access/server-membership.ts'
import { serverAlerting } from './features/alerts/alerting.ts'
import { openSharing, type Sharing } from './features/sharing/open-sharing.ts'
import { openDatastore } from './folder/datastore.ts'
import { type Folder, peerstorePath } from './folder/folder.ts'
import { isGoLevel, refuseForeign, setGoLevelAside } from './folder/foreign-store.ts'
import type { Identity } from './folder/identity.ts'
import { lockFolder } from './folder/lock.ts'
import { readStateReset } from './folder/state-reset.ts'
import { type Invitations, openInvitations } from './invitations/open-invitations.ts'
import { openConnector } from './ipfs/open-connector.ts'
import { isExternal, reachesAllServers } from './ipfs/public/external-content.ts'
import { peerReserves } from './ipfs/store/reserves.ts'
import { JoinPage } from './join-page/join-page.ts'
import { joinPageRoutes } from './join-page/routes.ts'
import { prepareRaft } from './raft/prepare-raft.ts'
import { openApis, type ServedApis } from './served-apis.ts'
import type { ConfigFile } from './settings/config-file.ts'
import { LiveConfig } from './settings/live-config.ts'
import { settingsHost } from './settings/settings-host.ts'
import { directCertificate } from './transport/direct-certificate.ts'
import { nodeTransports } from './transport/node-transports.ts'
import { readPeerstore } from './transport/peerstore-file.ts'
import { keepPeerstore } from './transport/peerstore-keeper.ts'
import { WebSocketInlet } from './transport/websocket-inlet.ts'

export interface RunOptions {
  readonly folder: Folder
  readonly identity: Identity
  readonly logger: ComponentLogger
  /** Returns the current configuration, parts of which may be reloaded while the peer runs. */
  readonly config: () => Config
  /** Edits `service.json`, and applies the result to this peer. */
  readonly file: ConfigFile
  readonly hasApis: boolean
  /** The peer addresses given by `--bootstrap`. */
  readonly joinThrough: readonly Multiaddr[]
  /** Start with an empty pinset if the folder contains a Go peer's state. */
  readonly resync: boolean
  /** Replaces the configured allocator. */
  readonly allocator?: Allocator | undefined
  /** Informers to run in addition to the configured ones. */
  readonly informers?: readonly InformerFactory[] | undefined
}

export interface RunningPeer extends ServedApis {
  readonly peer: Peer
  readonly transport: Libp2pTransport
  /** The embedded store. Undefined if the peer uses kubo. */
  readonly embedded: HeliaBackend | undefined
  readonly live: LiveConfig
  readonly signer: ListSigner
  readonly stop: () => Promise<void>
}

/** Creates and starts all components. They are stopped in reverse order, on shutdown or if a startup step fails. */
export async function runPeer (options: RunOptions, abort: AbortOptions = {}): Promise<RunningPeer> {
  const { folder, identity, logger, joinThrough } = options
  const config = options.config()
  const log = logger.forComponent('service')
  const stack = new StopStack()
  try {
    // 1. Lock the folder. Before opening any store, check that the configured consensus can use the folder's data.
    const { ipfsConnector: ipfs } = config
    const reserves = ipfs.kind === 'helia' ? peerReserves(folder, config, ipfs.helia) : undefined
    const onFull = reserves?.release
    stack.defer((await (reserves?.withRoom(() => lockFolder(folder.path)) ?? lockFolder(folder.path))).release)
    const peerstore = {
      path: peerstorePath(folder, config.cluster),
      log: logger.forComponent('pstoremgr')
    }
    const knownAddresses = [...joinThrough, ...await readPeerstore(peerstore.path, peerstore.log)]
    const raft = config.consensus.raft
      && await prepareRaft(
        { config, folder, identity, logger, joinThrough, knownAddresses, onFull },
        config.consensus.raft
      )
    if (raft === undefined) await checkForeign(options)
    const { store, close } = await openDatastore(folder, config.datastore.leveldb.folder, log, { onFull })
    stack.defer(close)
    const signer = await openListSigner(options, store, log)

    // 2. Set up metrics and tracing. Tracing starts early, so that it stops after the components that it records.
    const measures = newMeasures()
    const tracing = await openPeerTracing(options, stack)
    const tracer = tracing?.tracer

    // 3. Set up the network. `members` transfers pinned content between peers. `exchange` transfers the blocks of the
    // CRDT and the rewards ledger.
    const inlet = new WebSocketInlet()
    let listManager: ListManager | undefined = undefined
    const invitations: Invitations = openInvitations(
      options,
      signer,
      async () => joinPage.complete(await resolvedInvitation(options.config(), identity.peerId, transport.addresses())),
      () => {
        if (listManager === undefined) throw new Error('the peer is still starting')
        return listManager
      }
    )
    await stack.start(invitations.issuer, abort)
    const transport = await openTransport(options, config, inlet, invitations)
    const { list } = signer
    const tabs = await loadListedTabs(store, list)
    const monitor = withoutRefused(
      pubsubMonitor({ transport, logger }, { checkInterval: config.monitor.pubsubmon.checkInterval }),
      list,
      identity.peerId
    )
    const contentBlocks = new ServedBlocks()
    const limits = new BandwidthLimits(systemClock, config.cluster)
    stack.defer(async () => await limits.stop())
    let rewards: Rewards | undefined
    const limited = limits.transport(
      transport,
      (id) => rewards?.context.ledger.writers.includes(id.toString()) === true
    )
    const { members, ...lanes } = contentLanes({ transport: limited, logger, blocks: contentBlocks }, limits)
    const stateBlocks = new ServedBlocks()
    const exchange = bitswapExchange({ transport, logger, blocks: stateBlocks })

    // 4. Open the IPFS connector. Content pinned for a previous cluster is protected until the user keeps or drops
    // those pins.
    let sharing: Sharing | undefined = undefined
    const { connector, services, publicNode, setStorageMax, diskProblems } = await openConnector(
      {
        folder,
        logger,
        measures,
        store,
        members,
        limits,
        reserves,
        publicBlocks: { get: async (cid, abort) => await sharing?.publicBlocks?.get(cid, abort) },
        sources: () => ipfsSources(monitor, transport.peerId)
      },
      config.ipfsConnector
    )
    if (publicNode !== undefined) stack.defer(publicNode.stop)
    contentBlocks.add({ get: async (cid, abort) => await connector.blockGetLocal(cid, abort) })
    const former = await openFormerPins({ store, connector, clock: systemClock, log })

    // 5. Create the peer, with CRDT or Raft consensus. The peer starts and stops the network, the connector and the
    // consensus.
    const shared = { transport, logger, tracer }
    const resetAt = await readStateReset(folder)
    let headRelay: HeadRelay | undefined
    // The constructor of the peer assigns this.
    let enforcer!: ListEnforcer
    const relay = (host: RelayHost): HeadRelay =>
      headRelay = new HeadRelay(host, transport, {
        resetAt,
        isWriter: (): boolean => peer.consensus.trust.includesSelf?.() !== false
      })
    const clusterUsed = async (abort: AbortOptions): Promise<number> => {
      const { repoSize, reclaimable = 0n } = await peer.repoStat(abort)
      return Number(repoSize - reclaimable)
    }
    const recorder = new Recorder({ cluster: () => peer, store, clock: systemClock, log, clusterUsed })
    const peer: ClusterPeer<Replication> = new ClusterPeer(
      {
        transport: limited,
        monitor,
        store,
        services: [
          (context) => enforcer = new ListEnforcer(context, list, tabs.has),
          ...services,
          exchange,
          ...lanes.services
        ],
        connector: former?.connector ?? connector,
        contentStore: { kind: config.ipfsConnector.kind === 'helia' ? 'helia' : 'kubo' },
        consensus: ({ hooks }) =>
          raft === undefined
            ? libp2pCrdt(
              { ...shared, hooks: recorder.hooks(hooks), monitor, store, exchange, stateBlocks, measures, relay },
              crdtOptions(config)
            )
            : new RaftConsensus(
              {
                ...shared,
                hooks: recorder.hooks(hooks),
                storage: raft.storage,
                addressBook: transport,
                clock: systemClock
              },
              raft.options
            ),
        informers: [...configuredInformers(config), ...options.informers ?? []],
        allocator: options.allocator ?? balancedAllocator({ allocateBy: config.allocator.balanced.allocateBy }),
        adder: createAdder,
        pinEditor: pinEditor({ keepsVersion: (cid) => sharing?.links.isLinked(cid) ?? true }),
        admission: () => rewards?.standings,
        isExternal: publicNode && (async (...args): Promise<boolean> => {
          const { pinset } = peer.consensus.log
          const reachesAll = (): boolean => reachesAllServers(transport, peer.members())
          return await isExternal({ pinset, connector, members: lanes.probes, reachesAll, clock: systemClock }, ...args)
        }),
        bootstrap: new Bootstrap({ transport, logger }, { ...bootstrapOptions(config), knownAddresses }),
        addressBook: transport,
        measures,
        tracing,
        logger
      },
      peerOptions(config),
      (components) => new Replication(components)
    )
    await stack.start(peer, abort)

    // 6. Create the services that use the running peer. Optional services are imported only if they are enabled.
    const peerstoreKeeper = keepPeerstore({
      ...peerstore,
      known: async () => (await transport.known()).filter(({ isStranger }) => isStranger !== true),
      onChange: (listener) => transport.node.addEventListener('peer:update', listener),
      isReady: () => peer.isReady
    })
    await stack.start(peerstoreKeeper, abort)
    const { history } = recorder
    const ready = async (): Promise<void> => await peer.ready()
    const createScrub = (interval: number): Scrub => new Scrub({ ...peer.context, store, measures, ready }, interval)
    const joinPage = new JoinPage({ ...options, peerId: peer.peerId, upgrade: inlet.upgrade })
    sharing = await openSharing({ ...options, peer, members: lanes.reads, upload: limits.upload, publicNode, store })
    const { gateway, links } = sharing
    const live = new LiveConfig(
      { peer, history, limits, setStorageMax, createScrub, listeners: [joinPage, gateway] },
      config
    )
    const membership = serverMembership(options, {
      peer,
      signer,
      enforcer,
      headsOf: async (id) => (await headRelay?.request(id))?.current,
      hasPublicInvitation: () => invitations.issuer.hasPublic,
      mayCreateList: async () => joinThrough.length === 0 && await mayCreateList(options, identity.peerId),
      linkCreators: () => links.list().flatMap(({ link }) => links.isExpired(link) ? [] : [link.creator?.id]),
      beforeRevoking: async (id) => await invitations.issuer.expectRevocation(id)
    }, () => rewards)
    listManager = membership.manager
    const alerting = serverAlerting(peer, history, options.config, [
      ...peerProblems(peer, diskProblems),
      { name: 'diverged', find: membership.divergence },
      { name: 'site', find: async (abort) => await gateway.unservedSites(abort) }
    ])
    for (const service of [recorder, joinPage, live, ...membership.services, tabs.watching(peer), alerting]) {
      await stack.start(service, abort)
    }
    if (former !== undefined) await stack.start(former.settling(peer), abort)
    const { replication } = peer
    if (config.rewards !== undefined) {
      const { openRewards } = await import('./features/rewards/open-rewards.ts')
      rewards = openRewards({ ...options, peer, transport, list, store, exchange, served: stateBlocks }, config.rewards)
      await stack.start(rewards, abort)
    }
    await stack.start(sharing, abort)

    // 7. The HTTP APIs. Stop them concurrently: each gives running requests a grace period, and consecutive grace
    // periods could exceed the `docker stop` timeout.
    const routes = [
      ...historyRoutes(recorder),
      ...joinPageRoutes(joinPage, options.file, options.config),
      ...invitations.routes,
      ...membership.routes,
      ...sharing.routes,
      ...alertRoutes(alerting.alerts),
      ...settingsRoutes(settingsHost({ ...options, cluster: peer, history, webhook: alerting.webhook }))
    ]
    const apis = options.hasApis
      ? await openApis(
        { peer, connector, tracing, replication, rewards, invitations, gateway, routes },
        options
      )
      : {}
    stack.defer(async () => {
      await Promise.all(Object.values(apis).map(async (api) => await api?.stop()))
    })
    for (const api of Object.values(apis)) await api?.start()
    if (raft !== undefined && apis.rest !== undefined) {
      const { serveToPeers } = await import('./http/libp2p-http.ts')
      await stack.start(serveToPeers(transport, apis.rest.accept), abort)
    }
    if (config.observations.metrics.enableStats) {
      const { openMetricsEndpoint } = await import('./observations/metrics-endpoint.ts')
      const sources = { cluster: peer, measures, replication, rewards, logger }
      await stack.start(openMetricsEndpoint(sources, config.observations.metrics), abort)
    }

    abort.signal?.throwIfAborted()
    const embedded = connector instanceof HeliaConnector ? connector.backend : undefined
    return { peer, transport, embedded, live, signer, ...apis, stop: async () => await stack.stop() }
  } catch (error) {
    await stack.stop().catch((failure: unknown) => log.error('failed to clean up after a failed start', failure))
    throw error
  }
}

/**
 * Throws if the folder contains state written by a Go peer, so that this state is not silently ignored. With `resync`,
 * it does not throw, and renames the Go peer's LevelDB so that pinswarm does not open it.
 */
async function checkForeign ({ folder, config, resync, logger }: RunOptions): Promise<void> {
  const { datastore, consensus: { crdt } } = config()
  if (!resync) {
    await refuseForeign(folder, { datastore })
    return
  }
  const path = folder.at(datastore.leveldb.folder)
  if (await isGoLevel(path, crdt.datastoreNamespace)) {
    logger.forComponent('service').info(`moved the Go peer's LevelDB to ${await setGoLevelAside(path)}`)
  }
}

/** Sets up tracing, or returns undefined if it is disabled. Its libraries are imported lazily. */
async function openPeerTracing (
  { config, identity, logger }: RunOptions,
  stack: StopStack
): Promise<PeerTracing | undefined> {
  const { cluster: { peername }, observations: { tracing } } = config()
  if (!tracing.enableTracing) return undefined
  const [{ openTracing }, { peerTracing }] = await Promise.all([
    import('./observations/tracing.ts'),
    import('../src/cluster/traced-components.ts')
  ])
  const { tracer, stop } = openTracing(tracing, { peername, clusterId: identity.peerId.toString(), logger })
  stack.defer(stop)
  return peerTracing(tracer)
}

async function openTransport (
  { identity, folder, logger }: RunOptions,
  config: Config,
  inlet: WebSocketInlet,
  { issuer }: Invitations
): Promise<Libp2pTransport> {
  const { listenMultiaddress: listen, secret, mdnsInterval, enableRelayHop, tlsCertFile, tlsKeyFile } = config.cluster
  const tls = await readCertificate(folder, 'cluster.tls', tlsCertFile, tlsKeyFile)
  const certificate = listen.some(isWebRtcDirect) ? await directCertificate(folder.at('webrtc-direct.pem')) : undefined
  const network = nodeTransports({
    logger,
    listen,
    tls,
    certificate,
    inlet,
    secret,
    mdnsInterval,
    relayHop: enableRelayHop
  })
  return await createLibp2pTransport(
    { privateKey: identity.privateKey, logger, invitations: issuer, ...network },
    transportOptions(config)
  )
}
