/** Assembles the peer that runs in the leader tab: creates its components and starts them in order. */
import { type Api, createLocalApi } from '../src/api/api.ts'
import { ApiError } from '../src/api/errors.ts'
import { handle } from '../src/api/routes/handle.ts'
import { historyRoutes } from '../src/api/routes/history.ts'
import { inventoryRoutes } from '../src/api/routes/inventory.ts'
import { nameRoutesFor } from '../src/api/routes/names.ts'
import { serveAwake } from '../src/api/waking.ts'
import { type AbortOptions, type ComponentLogger, errorText, systemClock } from '../src/base/component.ts'
import { version } from '../src/base/version.ts'
import { balancedAllocator } from '../src/cluster/allocator/balanced.ts'
import { libp2pCrdt } from '../src/cluster/assembly/libp2p-crdt.ts'
import { StopStack } from '../src/cluster/assembly/stop-stack.ts'
import { informers } from '../src/cluster/informer/index.ts'
import { ipfsSources } from '../src/cluster/ipfs/ipfs-sources.ts'
import { searchingMembers } from '../src/cluster/leaf/content-search.ts'
import { leafConnections } from '../src/cluster/leaf/surplus-connections.ts'
import { ClusterPeer, type Peer } from '../src/cluster/peer.ts'
import { createAdder } from '../src/content/adder/unixfs.ts'
import { lostPinSearch } from '../src/content/ipfs/embedded/pins/lost-pins.ts'
import { ListEnforcer, withoutRefused } from '../src/features/access/enforcer.ts'
import { listsInStore, MemberList } from '../src/features/access/member-list.ts'
import { Recorder } from '../src/features/alerts/recorder.ts'
import { unpinJournal } from '../src/features/editing/unpin-journal.ts'
import { forwardedInventory } from '../src/features/repair/inventory/forwarded.ts'
import { bitswapExchange } from '../src/network/exchange/bitswap.ts'
import { ContentExchange } from '../src/network/exchange/content.ts'
import { ServedBlocks } from '../src/network/exchange/served-blocks.ts'
import { pubsubMonitor } from '../src/network/monitor/pubsub-monitor.ts'
import { Bootstrap } from '../src/network/transport/dial/bootstrap.ts'
import { resolverOf } from '../src/network/transport/dial/dns-addresses.ts'
import { createLibp2pTransport } from '../src/network/transport/libp2p/libp2p.ts'
import { tabNames } from './features/publishing/tab-names.ts'
import { dialedHost } from './features/sharing/gateway-choice.ts'
import { tabSharingRoutes } from './features/sharing/tab-sharing.ts'
import { tabApi } from './features/tab-api.ts'
import { tabRemovalRoutes } from './features/tab-removals.ts'
import { waitingFilesRoute } from './features/waiting-files.ts'
import { serveCall } from './helia/calls.ts'
import type { TabHelia } from './helia/tab-helia.ts'
import { IdleReplication } from './ipfs/idle-replication.ts'
import { kuboNetwork } from './ipfs/kubo-network.ts'
import { ReplicaEvictor } from './ipfs/replica-evictor.ts'
import { TabConnector } from './ipfs/tab-connector.ts'
import { watchLifecycle } from './page-lifecycle.ts'
import { keepAddresses, knownAddresses } from './profile/known-addresses.ts'
import type { Profile } from './profile/profile.ts'
import { databaseNames, saveName } from './profile/profile.ts'
import { openIdbBlocks } from './store/idb-blocks.ts'
import { openIdbStore } from './store/idb-store.ts'
import { estimateQuota } from './store/quota.ts'
import type { Turn } from './tabs/election.ts'
import { browserDns } from './transport/dns.ts'
import { probeConnections } from './transport/probe-connections.ts'
import { webListen, webTransports } from './transport/web-transports.ts'
import type { WebPeerOptions } from './web-peer.ts'

export interface RunningPeer {
  readonly peer: ClusterPeer
  readonly api: Api
  readonly stop: () => Promise<void>
}

export interface RunOptions
  extends
    Pick<WebPeerOptions, 'name' | 'pinset' | 'storageMax' | 'keepEverywhere' | 'copyMax' | 'iceServers' | 'dnsResolver'>
{
  readonly profile: Profile
  readonly helia: TabHelia
  readonly logger: ComponentLogger
  /** This tab's current term as leader. Only the leader may write to the databases. */
  readonly turn: Pick<Turn, 'isContested' | 'confirm'>
  /** Called when one of the peer's databases is deleted or closed externally. */
  readonly onLost: (error: Error) => void
}

/** Dial timeout in ms. It is long enough to reach distant peers and to dial through a relay. */
const dialTimeout = 10_000
/**
 * TTL in ms of the ping metric while the page is hidden. Timers in a hidden page run once a minute, so this allows for
 * two missed pings.
 */
const hiddenTtl = 180_000
/** Interval in ms at which a tab with too few connections looks for peers. */
const discoveryInterval = 5_000

/** Creates and starts all components. They are stopped in reverse order, on shutdown or if a startup step fails. */
export async function runPeer (options: RunOptions, abort?: AbortOptions): Promise<RunningPeer> {
  const { profile: { privateKey, link }, logger, iceServers, dnsResolver, turn } = options
  const log = logger.forComponent('tab')
  const stack = new StopStack()
  try {
    // 1. The databases. After opening them, confirm that no other tab has become the leader in the meantime.
    const copies = new ReplicaEvictor()
    const [state, pins, storage] = await openDatabases(options, copies, stack)
    await turn.confirm()

    // 2. The network. The `members` component transfers content between peers, and the `exchange` component transfers
    // CRDT blocks.
    const dns = browserDns(dnsResolver)
    const transport = await createLibp2pTransport(
      { privateKey, logger, dns, ...webTransports({ iceServers }) },
      {
        listen: webListen,
        secret: link.secret,
        agentVersion: `pinswarm/${version}`,
        dialTimeout,
        seek: leafConnections,
        pubsub: { floodPublish: true }
      }
    )
    const self = transport.peerId
    const list = await new MemberList(listsInStore(state)).load(link.memberListKey)
    if (list.key !== undefined) await list.import(options.profile.memberList ?? '[]')
    const monitor = withoutRefused(pubsubMonitor({ transport, logger }), list, self)
    const contentBlocks = new ServedBlocks()
    const members = new ContentExchange({ transport, logger, blocks: contentBlocks })
    const stateBlocks = new ServedBlocks()
    const exchange = bitswapExchange({ transport, logger, blocks: stateBlocks })
    const bootstrap = new Bootstrap(
      { transport, logger, resolve: resolverOf(dns) },
      {
        peerAddresses: link.addresses,
        knownAddresses: await knownAddresses(state),
        lowWater: leafConnections,
        enoughServers: leafConnections,
        dialTimeout,
        interval: discoveryInterval,
        priorityInterval: 60_000
      }
    )

    // 3. IPFS.
    const network = await kuboNetwork({ logger, blocks: storage, sources: (from) => ipfsSources(monitor, self, from) })
    const connector = new TabConnector(
      { storage, store: pins, network, members: searchingMembers(members, () => peer.leaf?.search), logger },
      options.helia.node,
      () => peer
    )
    const detach = options.helia.attach(connector.backend)
    stack.defer(async () => detach())
    contentBlocks.add({ get: async (cid) => await connector.blockGetLocal(cid) })
    const copying = new IdleReplication(async () => await storage.size(), options.copyMax)

    // 4. The cluster peer, which always uses CRDT consensus. The peer starts and stops the network, the connector and
    // the consensus.
    /** True while the browser throttles this page's timers. */
    let isThrottled = false
    const [min, max] = link.copies ?? [-1, -1]
    const recorder = new Recorder({ cluster: () => peer, store: state, clock: systemClock, log })
    const peer: ClusterPeer = new ClusterPeer({
      transport,
      monitor,
      store: state,
      services: [(context) => new ListEnforcer(context, list), exchange, members],
      connector,
      contentStore: { kind: 'tab', persisted: async () => (await estimateQuota())?.persisted === true },
      consensus: ({ hooks }) =>
        libp2pCrdt(
          { transport, logger, hooks: recorder.hooks(hooks), monitor, store: state, exchange, stateBlocks },
          { clusterName: link.clusterName, trustedPeers: link.trustedPeers }
        ),
      informers: [...link.allowLightPeers ? [informers.disk()] : [], informers.pinqueue()],
      allocator: balancedAllocator(),
      adder: (components) => createAdder({ ...components, keepsSpare: true }),
      bootstrap,
      addressBook: transport,
      isLeaf: true,
      logger
    }, {
      peername: options.name ?? `tab-${self.toString().slice(-6)}`,
      followerMode: link.role === 'reader',
      ...min > 0 && min <= max && { replicationFactorMin: min, replicationFactorMax: max },
      lightPeer: {
        keepEverywhere: options.keepEverywhere ?? true,
        pace: async (given) => await copying.pace(given),
        room: async () => await copying.room()
      },
      usedPinset: { pinset: options.pinset },
      allowLightPeers: link.allowLightPeers,
      connectSwarmsDelay: 0,
      leastMetricTtl: () => isThrottled ? hiddenTtl : 0
    })

    // 5. Services that use the peer.
    copies.begin({
      connector,
      isElsewhere: async (cid) =>
        await peer.leaf?.rest.wakesCurrent() !== false
        && [...(await peer.status(cid)).peerMap].some(([id, { status }]) =>
          status === 'pinned' && id !== self.toString()
        )
    })
    const search = lostPinSearch({
      storage,
      store: pins,
      logger,
      onLost: async (cid) => await peer.recover(cid, { local: true })
    })
    const announce = async (options?: Parameters<Peer['announce']>[0]): Promise<void> => {
      await peer.announce(options).catch((error: unknown) => {
        log.debug('failed to announce this peer: %s', errorText(error))
      })
    }
    const life = watchLifecycle({
      woken: () => {
        peer.leaf?.rest.wake()
        transport.forgetPauses()
        bootstrap.lookNow()
      },
      offline: () => void probeConnections(transport.node.getConnections()),
      hidden: (isHidden) => {
        if (isThrottled === isHidden) return
        isThrottled = isHidden
        // Announce the new TTL of the ping metric before the browser throttles timers, so that other peers know how
        // long to wait for the next ping.
        void announce()
      },
      closing: () => {
        void announce({ isLeaving: true })
      }
    })
    const journal = unpinJournal(peer.context)
    for (const part of [peer, journal, recorder, keepAddresses(state, transport, log), life, search]) {
      await stack.start(part, abort)
    }

    // 6. The REST API and the operations of Helia, which all tabs call. Background replication pauses while it is in use.
    const names = tabNames(peer)
    const noInventory = (): Error =>
      new ApiError(503, 'no reachable pinswarm server shares its inventory with this tab')
    const routes = [
      ...inventoryRoutes(forwardedInventory(peer.context, () => peer.members(), noInventory)),
      ...historyRoutes(recorder),
      ...nameRoutesFor(() => names),
      ...tabSharingRoutes(peer, (server) => dialedHost(transport.node.getConnections(server))),
      ...tabRemovalRoutes(peer),
      waitingFilesRoute(peer, connector),
      handle(tabApi.tabRename, async (_, { body: { name } }) => {
        await saveName(options.profile, name)
        Object.assign(peer.context.options, { peername: name })
        await announce()
      })
    ]
    const served = createLocalApi(peer, { invitation: () => link, routes })
    stack.defer(() => served.close())
    const api: Api = {
      ...served,
      fetch: async (request) => {
        const serve = async () => await (serveCall(connector.backend, request) ?? served.fetch(request))
        copying.noteRequest()
        return await serveAwake(peer.leaf?.rest, request, serve).finally(() => {
          copying.noteRequest()
        })
      }
    }
    return {
      peer,
      api,
      stop: async () => {
        detach()
        // Tell the cluster that this peer is leaving, but only if this tab is still the leader. If another tab has
        // taken over, the peer keeps running there.
        if (await turn.confirm().then(() => true, () => false)) await announce({ isLeaving: true })
        await stack.stop()
      }
    }
  } catch (error) {
    await stack.stop().catch((failure: unknown) => {
      log.debug('failed to clean up after a failed start: %s', errorText(failure))
    })
    throw error
  }
}

/** Opens the databases of the pinset, the local pins and the blocks. */
async function openDatabases (
  { profile, logger, storageMax, turn, onLost }: RunOptions,
  copies: ReplicaEvictor,
  stack: StopStack
) {
  const names = databaseNames(profile.databases)
  const lost = { onClosed: onLost, takeOver: turn.isContested }
  const closeAtStop = <T extends { close: () => Promise<void> }>(database: T): T => {
    stack.defer(async () => await database.close())
    return database
  }
  const blocks = openIdbBlocks(names.blocks, {
    ...lost,
    storageMax,
    logger,
    makeRoom: async (isFirst) => await copies.evictForBlock(isFirst)
  }).then(closeAtStop)
  const freeReserve = async (): Promise<boolean> => await (await blocks).freeReserve()
  // If the pinset runs out of space, frees the reserved space or evicts replicated content.
  const makeRoom = async (): Promise<boolean> => await freeReserve() || await copies.evict()
  const state = openIdbStore(names.state, { ...lost, makeRoom }).then(closeAtStop)
  const pins = openIdbStore(names.pins, { ...lost, makeRoom: freeReserve }).then(closeAtStop)
  // Wait for all three databases even if one fails to open. Otherwise, a database could open after the cleanup has run,
  // and would never be closed.
  await Promise.allSettled([state, pins, blocks])
  return await Promise.all([state, pins, blocks])
}
