/**
 * Creates the services that every peer has, such as the pin tracker, RPC and background tasks, and defines the order in
 * which they start. Platform-specific components are passed in by `node/compose.ts` or `web/compose.ts`.
 */
import type { PeerId } from '@libp2p/interface'
import type { ComponentLogger, Startable } from '../../base/component.ts'
import { silentLogger, systemClock } from '../../base/component.ts'
import { InvalidConfigError } from '../../base/errors.ts'
import type { Adder } from '../../content/adder/adder.ts'
import type { AdderComponents } from '../../content/adder/components.ts'
import { peerConnector } from '../../content/ipfs/peer-connector.ts'
import type { PingValue } from '../../network/monitor/metric.ts'
import { pubsubMonitor } from '../../network/monitor/pubsub-monitor.ts'
import { createRpcClient } from '../../network/rpc/client.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { Consensus, PinsetHooks } from '../../pinset/consensus/consensus.ts'
import { balancedAllocator } from '../allocator/balanced.ts'
import type {
  EditorGuards,
  PeerAdderComponents,
  PeerComponents,
  PeerContext,
  PeerOptions,
  PinEditor,
  ResolvedPeerOptions
} from '../components.ts'
import { resolveOptions } from '../components.ts'
import { ClusterEmitter } from '../events.ts'
import { Freshness } from '../freshness/freshness.ts'
import { PinLookup } from '../freshness/pin-lookup.ts'
import { withHolderLookup } from '../holders/holder-lookup.ts'
import { Holders } from '../holders/holders.ts'
import { findsOnlineHolder } from '../holders/online-holder.ts'
import { VersionIndex } from '../holders/version-index.ts'
import { KuboFeeder } from '../ipfs/kubo-feeder.ts'
import { assembleLeaf, type LeafServices } from '../leaf/leaf.ts'
import { Parting } from '../leaf/parting.ts'
import { type Rest, restingTtl } from '../leaf/rest.ts'
import { leafConnections } from '../leaf/surplus-connections.ts'
import { Acceptance } from '../members/acceptance.ts'
import { ConnectionWatch } from '../members/connection-watch.ts'
import { HeadsQuery } from '../members/heads-query.ts'
import { isNeededOnNode } from '../members/ipfs-nodes.ts'
import { isCrdt } from '../members/known-changes.ts'
import { Members } from '../members/members.ts'
import { MetricSync } from '../members/metric-sync.ts'
import { PeerDiscovery } from '../members/peer-discovery.ts'
import { onlinePeers, profileOf } from '../members/peer-profile.ts'
import { PeersService } from '../members/peers.ts'
import type { Reachability } from '../members/reachability.ts'
import { SilenceWatch } from '../members/silence.ts'
import { markFinder } from '../pins/content-marks.ts'
import { DeferredAdds } from '../pins/deferred-adds.ts'
import { deferredCommits } from '../pins/deferred-commits.ts'
import { MetricsWait } from '../pins/metrics-wait.ts'
import { PinPipeline } from '../pins/pin-pipeline.ts'
import { withRemovalGuard } from '../pins/removal-guard.ts'
import { ReplicatedWithdrawals } from '../pins/replicated-withdrawals.ts'
import { ClusterScale } from '../scale.ts'
import { StatusService } from '../status/status.ts'
import { Background } from '../tasks/background.ts'
import { Maintenance } from '../tasks/maintenance.ts'
import { MetricsPublisher } from '../tasks/metrics-publisher.ts'
import { statelessTracker } from '../tracker/stateless.ts'
import { usedPinsetHandlers } from '../used/handlers.ts'
import { savedView, unallocatable } from '../used/partial-components.ts'
import { UsedPinset } from '../used/used-pinset.ts'
import { refuseDenied } from '../withdrawals/denials.ts'
import { WithdrawalSet } from '../withdrawals/withdrawal-set.ts'
import type { OtherServer } from '../withdrawals/withdrawals.ts'
import { type WithdrawnConsensus, withdrawnConsensus } from '../withdrawals/withdrawn-pinset.ts'
import { peerEvents } from './peer-events.ts'
import { peersetMonitor } from './peerset-monitor.ts'
import type { ReplicationFactory, ReplicationService } from './replication-service.ts'
import { rpcHandlers } from './rpc-handlers.ts'
import { rpcService } from './rpc-service.ts'
import { onStop } from './stop-stack.ts'

/** The services that implement the peer's API. */
export interface PeerServices<Replication extends ReplicationService> {
  readonly context: PeerContext
  readonly acceptance: Acceptance
  readonly adder: Adder
  readonly background: Background
  readonly connection: ConnectionWatch
  readonly deferred: DeferredAdds | undefined
  readonly drains: ReplicationService['drains'] | undefined
  readonly editor: PinEditor | undefined
  readonly events: ClusterEmitter
  readonly leaf: LeafServices | undefined
  readonly members: Members
  readonly metrics: MetricsPublisher
  readonly peers: PeersService
  readonly pipeline: PinPipeline
  readonly replication: Replication | undefined
  readonly status: StatusService
  readonly used: UsedPinset | undefined
  /** Started in this order, and stopped in reverse order. */
  readonly startables: readonly Startable[]
}

export function assemblePeer<Replication extends ReplicationService> (
  components: PeerComponents,
  chosen: PeerOptions,
  replicate?: ReplicationFactory<Replication>
): PeerServices<Replication> {
  if (components.informers.length === 0) throw new InvalidConfigError('informer', 'no informers are passed')
  const { transport, bootstrap, addressBook, services = [], tracing, logger = silentLogger } = components
  // These hooks and the RPC handlers use services that are declared later in this function. That is safe, because no
  // hook or handler runs before the peer starts.
  const hooks: PinsetHooks = {
    pinned: (pin) => {
      tracing?.changed(pin.cid)
      events.emit('pin:added', pin)
      tracker.track(pin)
      kuboFeeder?.pinned(pin)
      members.pinned(pin)
    },
    unpinned: (cid, removed) => {
      tracing?.changed(cid)
      events.emit('pin:removed', cid)
      tracker.untrack(cid)
      if (removed !== undefined) editor?.unpinned(removed)
    }
  }
  const rest = (): Rest | undefined => leaf?.rest
  const resolved = resolveOptions(chosen)
  const leastMetricTtl = (): number => Math.max(resolved.leastMetricTtl(), rest()?.isResting === true ? restingTtl : 0)
  const handlers: RpcHandlers = { ...components.handlers }
  const { context, metrics, holders, deferred, used, silence } = createContext(
    components,
    { ...resolved, leastMetricTtl },
    hooks,
    handlers,
    { rest, servers: () => members.otherServers() ?? [] }
  )
  const { connector, consensus, monitor, options, tracker } = context
  if (!options.followerMode) consensus.attach?.(context)

  const events = new ClusterEmitter()
  const kuboFeeder = connector.properties.needsFeed
    ? new KuboFeeder({ ...context, consensus: savedView(consensus), feed: connector.feed })
    : undefined
  const discovery = options.lightPeer === undefined || addressBook === undefined
    ? undefined
    : new PeerDiscovery(context, addressBook, components.isLeaf === true ? leafConnections : Infinity)
  const members: Members = new Members({
    ...context,
    consensus: savedView(consensus),
    locate: discovery?.locate.bind(discovery),
    silence,
    store: components.store,
    onChange: (member) => {
      connection.classify(member.id)
      events.emit('member:changed', member)
      // A removed peer would otherwise count as online, and be asked for statuses, until its last metrics expire.
      if (member.state === 'gone' && members.removedName(member.id.toString()) !== undefined) {
        monitor.expire?.(member.id)
      }
      if (member.state === 'silent') drains?.stopped(member.id)
    }
  })
  const { reachability } = members
  const connection = new ConnectionWatch(context, (state) => events.emit('connection:changed', state))
  const heads = isCrdt(consensus) ? new HeadsQuery({ ...context, consensus, members }) : undefined
  const metricSync = heads && monitor.exchange && new MetricSync(context, monitor.exchange)
  const parting = new Parting({ ...context, reachability })
  const leaf: LeafServices | undefined = components.isLeaf === true
    ? assembleLeaf({ context, members, metricSync, discovery, parting, hasWork: () => deferred?.isEmpty === false })
    : undefined
  if (used !== undefined) used.onFullSync = () => heads?.restart()
  const acceptance = new Acceptance({ ...context, store: components.store })
  const isEligible = (peer: PeerId): boolean => pipeline.allocation.isEligible(peer)
  const metricsWait = new MetricsWait({
    ...context,
    members,
    reachability,
    isEligible,
    isConnecting: () => connection.state === 'connecting'
  })
  const pipeline: PinPipeline = new PinPipeline({
    ...context,
    reachability,
    metricsWait,
    replicas: holders,
    deferred,
    draining: () => drains?.draining() ?? new Set(),
    unreachable: () => reachability.unreachable(),
    isSteady: (peer) => replication?.isSteady(peer.toString()) === true,
    space: () => replication?.space
  })
  const upload = (): PeerAdderComponents => adderComponents(context, pipeline, reachability, logger, replication?.space)
  const guards: EditorGuards = {
    members: () => members.all(),
    requireTrust: async (abort) => await acceptance.require(abort),
    isClockReliable: () => members.isClockReliable()
  }
  const editor = components.store && components.pinEditor?.({
    ...context,
    store: components.store,
    ...guards,
    guards,
    minimumOfAll: () => replication?.minimumOfAll,
    upload,
    awaitMetrics: metricsWait.until.bind(metricsWait),
    place: (pin, current, full, ranking) => pipeline.allocation.allocate(pin, { current, full, ...ranking }),
    isEligible
  })
  if (editor !== undefined) Object.assign(handlers, { 'IPFSConnector.HasContent': editor.hasContent }, editor.handlers)
  const status = new StatusService(context)
  const peers = new PeersService({ ...context, unreachable: () => reachability.unreachable() })
  const background = new Background({
    context,
    bootstrap,
    onDialed: () => {
      connection.dialed()
      heads?.dialed()
    },
    discovery,
    informers: components.informers.map((factory) =>
      factory({
        connector,
        pinQueueSize: () => tracker.pinQueueSize(),
        budgetLeft: () => tracker.budgetLeft(),
        measures: components.measures
      })
    ).map((informer) => used === undefined ? informer : unallocatable(informer, used)),
    kuboFeeder,
    members,
    metrics,
    peers,
    maintenance: new Maintenance({ ...context, pipeline, members, acceptance }),
    acceptance
  })
  const replication = replicate?.({
    ...context,
    members: () => members.all(),
    membership: members,
    reachability,
    holders,
    acceptance,
    store: components.store,
    isReady: () => background.isReady,
    announce: async (isCandidate, abort) => {
      metrics.isReconciler = isCandidate
      await metrics.publishPing(abort)
    },
    onLagChange: async (abort) => {
      if (background.isReady) await metrics.publishPing(abort)
    }
  })
  const drains = replication?.drains
  metrics.verifies = replication !== undefined
  if (drains !== undefined) consensus.guardLeave?.(async (leave) => await drains.leave(leave))
  Object.assign(handlers, rpcHandlers({ context, background, drains, members, peers, status }), replication?.handlers)
  if (options.lightPeer === undefined) {
    Object.assign(handlers, usedPinsetHandlers(context, events, status), context.withdrawals.handlers)
  }

  return {
    context,
    acceptance,
    adder: components.adder(upload()),
    background,
    connection,
    deferred,
    drains,
    editor,
    events,
    leaf,
    members,
    metrics,
    peers,
    pipeline,
    replication,
    status,
    used,
    startables: [
      { start: async () => await context.withdrawals.start(), stop: async () => {} },
      transport,
      connection,
      ...services.map((service) => typeof service === 'function' ? service(context) : service),
      monitor,
      ...replication === undefined ? [] : [replication.drains, replication.copies, replication.pinsetLoss],
      rpcService({ context, handlers, logger, tracer: tracing?.tracer }),
      connector,
      // Only register the tracker's shutdown here. The tracker is started elsewhere, once the IPFS node has responded.
      // Until then, it queues the pins that it receives.
      onStop(async () => await tracker.stop()),
      // The editor starts after the consensus, but must also stop after it, because the last batch may remove pins.
      onStop(async () => await editor?.stop()),
      consensus,
      onStop(async () => await context.withdrawals.stop()),
      ...heads === undefined ? [] : [heads],
      ...used === undefined ? [] : [used],
      ...metricSync === undefined ? [] : [metricSync, parting],
      ...leaf?.startables ?? [],
      { start: async () => await editor?.start(), stop: async () => {} },
      peerEvents({ context, background, events }),
      background,
      onStop(async () => await metricsWait.stop()),
      ...deferred === undefined ? [] : [deferredCommits({ ...context, deferred, pipeline, acceptance })],
      ...replication === undefined ? [] : [replication]
    ]
  }
}

/**
 * Creates the metrics publisher, the service that checks which peers have a pin's content, and the context that all
 * other components share.
 */
function createContext (
  components: PeerComponents,
  options: ResolvedPeerOptions,
  peerHooks: PinsetHooks,
  local: RpcHandlers,
  { rest, servers }: { readonly rest: () => Rest | undefined, readonly servers: () => readonly OtherServer[] }
): {
  readonly context: PeerContext,
  readonly metrics: MetricsPublisher,
  readonly holders: Holders,
  readonly deferred: DeferredAdds | undefined,
  readonly used: UsedPinset | undefined,
  readonly silence: SilenceWatch
} {
  const { transport, store, tracing, clock = systemClock, logger = silentLogger, random = Math.random } = components
  const self = transport.peerId
  const log = logger.forComponent('cluster')
  const connector = peerConnector(tracing?.connector(components.connector) ?? components.connector)
  const allMetrics = components.monitor ?? pubsubMonitor({ transport, clock, logger }, options.monitor)
  const isTab = options.lightPeer !== undefined
  const records = new WithdrawalSet(store)
  const made: { used?: UsedPinset, server?: WithdrawnConsensus } = {}
  const versions = new VersionIndex(() => made.used?.isFull === false)
  const hooks = versions.observe(peerHooks)
  const create = (given: PinsetHooks): Consensus => {
    const createWith = (each: PinsetHooks): Consensus =>
      withRemovalGuard(components.consensus({ monitor: allMetrics, hooks: each }))
    // A tab receives no lifts unless it asks for them, so it could take a public pin for a private one.
    if (!isTab) return (made.server = withdrawnConsensus(records, given, createWith)).consensus
    const crdt = createWith(given)
    if (store === undefined || !isCrdt(crdt)) return crdt
    made.used = new UsedPinset({ store, crdt, hooks: given, clock, log, peer: () => context }, options.usedPinset ?? {})
    return made.used.consensus
  }
  const overlay = store && new DeferredAdds(store, log, hooks, create)
  // With Raft, a server that is cut off accepts no changes at all.
  const deferred = overlay !== undefined && (isTab || isCrdt(overlay.shared)) ? overlay : undefined
  const consensus = deferred?.consensus ?? overlay?.shared ?? create(hooks)
  const { used } = made
  const monitor = peersetMonitor(allMetrics, consensus.peerset)
  const scale = new ClusterScale({
    self,
    options,
    transport,
    consensus,
    monitor,
    clock,
    random,
    admission: components.admission
  })
  monitor.setPolicy?.(scale)
  transport.adaptTo?.(scale)
  const silence = new SilenceWatch({ transport, clock, rpc: createRpcClient({ transport, local, clock }) })
  const rpc = tracing?.rpc(silence.rpc) ?? silence.rpc
  const freshness = new Freshness(consensus, clock)
  if (used !== undefined) freshness.reportPartial(used)
  const lookup = new PinLookup({ consensus: deferred?.shared ?? consensus, freshness, rpc, clock, isTab, used })
  const peer = { self, options, transport, consensus, freshness, monitor, scale, rpc, clock, log }
  const withdrawals = new ReplicatedWithdrawals({ ...peer, records, servers, pinset: made.server })
  const metrics = new MetricsPublisher({
    self,
    options,
    connector,
    consensus,
    freshness,
    monitor,
    scale,
    clock,
    random,
    log
  })
  const identity = (): PingValue => metrics.identity
  const holders = new Holders({ monitor, rpc, clock, random, log })
  const tracker = statelessTracker(
    {
      peerId: self,
      pinset: consensus.log.saved ?? consensus.log.pinset,
      isPartial: () => used?.isFull === false,
      connector,
      identity,
      transport,
      store: used?.trackerStore ?? store,
      clock,
      logger,
      onlinePeers: () =>
        (rest()?.hasCurrentMetrics === false ? [] : onlinePeers(monitor)).filter((peer) =>
          monitor.latestPing(peer)?.storageFailed !== true
        ),
      findsOnlineHolder: async (pin, abort) => await findsOnlineHolder({ monitor, scale, connector }, pin, abort),
      held: () => consensus.replay?.pinset.cids() ?? [],
      isNeededOnNode: (pin) => isNeededOnNode({ self, monitor, consensus, identity }, pin),
      reasonToRetain: async (pin, abort, isSpare) => {
        if (await rest()?.wakesCurrent() === false) return 'retained: this tab does not know which peers are online'
        return await freshness.objection('release', abort) === undefined
          ? await holders.reasonToRetain(pin, abort, isSpare === true, identity().ipfsId?.toString())
          : 'retained: this peer lacks changes of the pinset, which may allocate the pin to it'
      }
    },
    { ...options.tracker, light: options.lightPeer }
  )
  const allocator = components.allocator ?? balancedAllocator({ random })
  const context: PeerContext = {
    self,
    options,
    transport,
    connector: withHolderLookup(connector, { consensus: savedView(consensus, true), versions, scale, clock }),
    consensus,
    monitor,
    tracker,
    allocator: tracing?.allocator(allocator) ?? allocator,
    rpc,
    clock,
    random,
    log,
    identity,
    freshness,
    lookup,
    markOf: markFinder(consensus.log.saved ?? consensus.log.pinset, versions),
    withdrawals,
    scale,
    lag: () => freshness.lag,
    hasLostChanges: () => freshness.is('lost'),
    admission: components.admission,
    isExternal: components.isExternal
  }
  return { metrics, holders, deferred, used, silence, context }
}

const adderComponents = (
  { self, rpc, connector, monitor, clock, options, lookup, withdrawals, consensus: { log } }: PeerContext,
  pipeline: PinPipeline,
  reachability: Reachability,
  logger: ComponentLogger,
  space: ReplicationService['space'] | undefined
): PeerAdderComponents & Pick<AdderComponents, 'reserve' | 'prepareChoice' | 'refuseOffline' | 'checkBlock'> => ({
  self,
  rpc,
  connector,
  logger,
  clock,
  get replicationFactorMin () {
    return options.replicationFactorMin
  },
  allocate: pipeline.allocateNew.bind(pipeline),
  prepareChoice: pipeline.prepareChoice.bind(pipeline),
  refuseOffline: reachability.refuseOffline.bind(reachability),
  checkBlock: (block) => refuseDenied(withdrawals.records, block),
  reserve: space?.reserve.bind(space),
  pin: async (pin, options) => await pipeline.submit(pin, options),
  isPinned: async (cid, abort = {}) => {
    // A CID that cannot be looked up may be pinned, so its pin is merged, and is not removed if the add fails.
    const { pin, isCurrent } = await lookup.forWrite(cid, abort)
    return pin !== undefined || (!isCurrent && options.lightPeer !== undefined)
  },
  expectNoPin: async (roots, peers) => {
    await Promise.allSettled(
      peers.filter((peer) => !peer.equals(self) && profileOf(monitor, peer).verifies).map(async (peer) => {
        for (let at = 0; at < roots.length; at += 100) {
          await timedCall({ rpc, clock }, peer, 'IPFSConnector.ExpectNoPin', roots.slice(at, at + 100), {})
        }
      })
    )
  },
  unpinPart: async (part) => {
    if (!('cid' in part)) return await log.delete(part)
    // Unpin only if the pin in the pinset has not changed since `part` was committed. A `part` without a timestamp was
    // never committed, so it cannot be compared and is unpinned unconditionally.
    await log.delete(part.cid, { unlessChanged: part.timestamp === undefined ? undefined : part })
  }
})
