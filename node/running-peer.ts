/** Starts and stops the components of a Node.js peer: lock, store, network, consensus and APIs. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { raftRoutes } from '../src/api/routes/raft.ts'
import { rewardsRoutes } from '../src/api/routes/rewards.ts'
import { openFormerPins } from '../src/cluster/former-pins.ts'
import type { Peer } from '../src/cluster/peer.ts'
import { createPeer } from '../src/cluster/peer.ts'
import type { PeerTracing } from '../src/cluster/traced-components.ts'
import type { AbortOptions, ComponentLogger, Startable } from '../src/component.ts'
import { stopAll, systemClock } from '../src/component.ts'
import type { Config } from '../src/config/config.ts'
import type { IpfsConnector } from '../src/ipfs/ipfs.ts'
import { newMeasures } from '../src/observations/measures.ts'
import type { Rewards } from '../src/rewards/rewards.ts'
import type { Libp2pTransport } from '../src/transport/libp2p/libp2p.ts'
import type { ApiHost } from './apis/http-api.ts'
import { resolvedInvitation } from './apis/invitation.ts'
import { openIpfsProxy } from './apis/ipfs-proxy.ts'
import { openPinsvcApi } from './apis/pinsvc-api.ts'
import { openRestApi } from './apis/rest-api.ts'
import { assemble } from './assemble.ts'
import type { Folder } from './folder/folder.ts'
import { isGoLevel, refuseForeign, setGoLevelAside } from './folder/foreign-store.ts'
import type { Identity } from './folder/identity.ts'
import { lockFolder } from './folder/lock.ts'
import type { HttpServer } from './http/server.ts'
import { prepareRaft } from './raft/raft-member.ts'
import { openLevelStore } from './store/level-store.ts'
import { readPeerstore } from './transport/peerstore-file.ts'
import { keepPeerstore } from './transport/peerstore-keeper.ts'

export interface RunOptions {
  readonly folder: Folder
  readonly identity: Identity
  readonly logger: ComponentLogger
  /** Returns the current configuration, parts of which may be reloaded while the peer runs. */
  readonly config: () => Config
  readonly hasApis: boolean
  /** The peer addresses given by `--bootstrap`. */
  readonly joinThrough: readonly Multiaddr[]
  /** Start with an empty pinset if the folder contains a Go peer's state. */
  readonly resync: boolean
}

export interface RunningPeer {
  readonly peer: Peer
  readonly transport: Libp2pTransport
  readonly rest?: HttpServer | undefined
  readonly pinsvc?: HttpServer | undefined
  readonly proxy?: HttpServer | undefined
  readonly stop: () => Promise<void>
}

/** Starts all components. If a step fails, those already started are stopped. */
export async function runPeer (options: RunOptions, abort: AbortOptions = {}): Promise<RunningPeer> {
  const opened: Startable[] = []
  /** Starts a component and registers it to be stopped in reverse order. */
  const run = async <T extends Startable>(part: T): Promise<T> => {
    opened.push(part)
    await part.start(abort)
    return part
  }
  const closing = (stop: () => Promise<void>): void => {
    opened.push({ start: async () => {}, stop })
  }
  try {
    const { folder, identity, logger, hasApis } = options
    const config = options.config()
    const { release } = await lockFolder(folder.path)
    closing(release)
    const peerstoreFile = folder.at(config.cluster.peerstoreFile || 'peerstore')
    const peerstoreLog = logger.forComponent('pstoremgr')
    const knownAddresses = [...options.joinThrough, ...await readPeerstore(peerstoreFile, peerstoreLog)]
    const { raft } = config.consensus
    const withRaft = raft && await prepareRaft({ ...options, config, knownAddresses }, raft)
    if (raft === undefined) await checkForeign(options)
    const store = await openLevelStore(folder.at(config.datastore.leveldb.folder))
    closing(async () => {
      await store.close()
    })
    const measures = newMeasures()
    // Tracing is opened first, so that it stops after the components that it records.
    const tracing = await openPeerTracing(options, closing)
    const { components, transport, network, context, options: peerOptions } = await assemble({
      config,
      identity,
      folder,
      logger,
      store,
      measures,
      tracing,
      knownAddresses
    })
    const { connector } = components
    const former = await openFormerPins({ store, connector, clock: systemClock, log: logger.forComponent('service') })
    const peer = await run(
      createPeer(
        { ...withRaft?.(components, transport) ?? components, connector: former?.connector ?? connector },
        peerOptions
      )
    )
    await run(keepPeerstore({
      path: peerstoreFile,
      known: async () => (await transport.known()).filter(({ isStranger }) => isStranger !== true),
      onChange: (listener) => transport.node.addEventListener('peer:update', listener),
      isReady: () => peer.isReady,
      log: peerstoreLog
    }))
    const settling = former?.settling(peer)
    if (settling !== undefined) await run(settling)
    let rewards: Rewards | undefined
    if (config.rewards !== undefined) {
      const { openRewards } = await import('./rewards/open-rewards.ts')
      rewards = await run(
        openRewards({ ...options, network, context, store, isReady: () => peer.isReady }, config.rewards)
      )
    }
    const apis = hasApis ? await openApis({ peer, transport, connector, tracing, rewards }, options) : {}
    // Stop the APIs concurrently. Each API gives running requests a grace period, and stopping them one after another
    // could exceed the `docker stop` timeout.
    closing(async () => {
      await Promise.all(
        Object.values(apis).map(async (api) => {
          await api?.stop()
        })
      )
    })
    for (const api of Object.values(apis)) await api?.start()
    if (raft !== undefined && apis.rest !== undefined) {
      const { serveToPeers } = await import('./http/libp2p-http.ts')
      await run(serveToPeers(transport, apis.rest.accept))
    }
    if (config.observations.metrics.enableStats) {
      // Import lazily, so that the Prometheus client is only loaded if needed.
      const { openMetricsEndpoint } = await import('./observations/metrics-endpoint.ts')
      await run(openMetricsEndpoint({ cluster: peer, measures, logger }, config.observations.metrics))
    }
    abort.signal?.throwIfAborted()
    return {
      peer,
      transport,
      ...apis,
      stop: async () => {
        await stopAll(opened)
      }
    }
  } catch (error) {
    await stopAll(opened).catch((failure: unknown) => {
      options.logger.forComponent('service').error('undoing a failed start', failure)
    })
    throw error
  }
}

/**
 * Checks the folder for a Go peer's state, which must be neither opened nor silently ignored. Throws if such state
 * exists, unless `resync` is set. With `resync`, renames a Go peer's LevelDB.
 */
async function checkForeign ({ folder, config, resync, logger }: RunOptions): Promise<void> {
  const { datastore, consensus: { crdt } } = config()
  if (!resync) {
    await refuseForeign(folder, { datastore })
    return
  }
  const path = folder.at(datastore.leveldb.folder)
  if (await isGoLevel(path, crdt.datastoreNamespace)) {
    logger.forComponent('service').info(`the LevelDB of a Go peer is kept as ${await setGoLevelAside(path)}`)
  }
}

/** Sets up tracing, or returns undefined if it is disabled. Its libraries are imported lazily. */
async function openPeerTracing (
  { config, identity, logger }: RunOptions,
  closing: (stop: () => Promise<void>) => void
): Promise<PeerTracing | undefined> {
  const { cluster: { peername }, observations: { tracing } } = config()
  if (!tracing.enableTracing) return undefined
  const [{ openTracing }, { peerTracing }] = await Promise.all([
    import('./observations/tracing.ts'),
    import('../src/cluster/traced-components.ts')
  ])
  const { tracer, stop } = openTracing(tracing, { peername, clusterId: identity.peerId.toString(), logger })
  closing(stop)
  return peerTracing(tracer)
}

interface ServedComponents extends Pick<RunningPeer, 'peer' | 'transport'> {
  readonly connector: IpfsConnector
  readonly rewards: Rewards | undefined
  readonly tracing: PeerTracing | undefined
}

/** Creates the configured API servers without starting them. */
async function openApis (
  { peer, transport, connector, tracing, rewards }: ServedComponents,
  { config, folder, logger }: RunOptions
): Promise<Pick<RunningPeer, 'rest' | 'pinsvc' | 'proxy'>> {
  const { api: { restapi, pinsvcapi, ipfsproxy }, ipfsConnector } = config()
  const host: ApiHost = {
    folder,
    logger,
    tracer: tracing?.tracer,
    credentials: (section) => config().api[section]?.basicAuthCredentials ?? {}
  }
  return {
    rest: restapi && await openRestApi(
      peer,
      restapi,
      host,
      async () => await resolvedInvitation(config(), peer.peerId, transport.addresses()),
      [...raftRoutes(peer.consensus), ...rewardsRoutes(rewards)]
    ),
    pinsvc: pinsvcapi && await openPinsvcApi(peer, pinsvcapi, host),
    proxy: ipfsproxy
      && openIpfsProxy({ cluster: peer, connector, isKubo: ipfsConnector.kind === 'ipfshttp' }, ipfsproxy, host)
  }
}
