/** Assembles a Node.js peer: starts its core, attaches the features, and starts the APIs. */
import { backupRoutes } from '../src/api/routes/backup.ts'
import { editingRoutes } from '../src/api/routes/editing.ts'
import { nameRoutes } from '../src/api/routes/names.ts'
import type { RestRoute } from '../src/api/routes/route.ts'
import type { AbortOptions } from '../src/base/component.ts'
import { StopStack } from '../src/cluster/assembly/stop-stack.ts'
import type { ClusterPeer } from '../src/cluster/peer.ts'
import type { HeliaBackend } from '../src/content/ipfs/embedded/backend.ts'
import { HeliaConnector } from '../src/content/ipfs/embedded/helia.ts'
import type { ListSigner } from '../src/features/access/list-signer.ts'
import { Downloads } from '../src/features/customers/downloads.ts'
import type { Replication } from '../src/features/repair/replication.ts'
import type { Libp2pTransport } from '../src/network/transport/libp2p/libp2p.ts'
import type { RunOptions } from './assembly/run-options.ts'
import { startServer } from './assembly/server.ts'
import { openStorage } from './assembly/storage.ts'
import { prepareAccess } from './features/access/feature.ts'
import { attachAlerts } from './features/alerts/feature.ts'
import { prepareJobWatch } from './features/alerts/job-watch.ts'
import { attachCustomers, outsideOf } from './features/customers/feature.ts'
import type { Feature } from './features/feature.ts'
import { attachJobs } from './features/jobs/feature.ts'
import { attachRepair } from './features/repair/feature.ts'
import { prepareRewards } from './features/rewards/feature.ts'
import { attachSettings } from './features/settings/feature.ts'
import { prepareSharing } from './features/sharing/feature.ts'
import { type ServedApis, startApis } from './served-apis.ts'
import type { LiveConfig } from './settings/live-config.ts'

export interface RunningPeer extends ServedApis {
  readonly peer: ClusterPeer<Replication>
  readonly transport: Libp2pTransport
  /** The embedded store. Undefined if the peer uses kubo. */
  readonly embedded: HeliaBackend | undefined
  readonly live: LiveConfig
  readonly signer: ListSigner
  /** The routes of features that callers in this process can use. */
  readonly localRoutes: readonly RestRoute[]
  readonly stop: () => Promise<void>
}

/** Creates and starts all components. They are stopped in reverse order, on shutdown or if a startup step fails. */
export async function runPeer (options: RunOptions, abort: AbortOptions = {}): Promise<RunningPeer> {
  const stack = new StopStack()
  try {
    // 1. The folder and the datastore.
    const storage = await openStorage(options, stack)

    // 2. The network, the IPFS connector and the peer. Creating them requires hooks from four features, so those
    // features are prepared first.
    const prepared = {
      access: await prepareAccess(options, storage.store),
      rewards: prepareRewards(),
      sharing: await prepareSharing(options),
      jobWatch: prepareJobWatch()
    }
    const hooks = {
      ...prepared.access.hooks,
      ...prepared.rewards.hooks,
      ...prepared.sharing.hooks,
      ...prepared.jobWatch.hooks
    }
    const server = await startServer(options, storage, hooks, stack, abort)

    // 3. The features. Each is attached after the features that it uses.
    const downloads = new Downloads(storage.store)
    const customers = attachCustomers(server.peer.context, {
      ...server,
      downloads,
      names: server.peer.names,
      editor: server.peer,
      outside: await outsideOf(server)
    })
    const sharing = await prepared.sharing.attach(server, hooks.list, downloads.count)
    const payouts = await prepared.rewards.attach(server, prepared.access.signer.list)
    const access = prepared.access.attach(server, sharing.links, payouts.rewards)
    const repair = attachRepair(server)
    const jobs = await attachJobs(server)
    const jobWatch = prepared.jobWatch.attach(server, jobs)
    const alerts = attachAlerts(server, [repair, payouts, access, sharing, jobWatch], jobWatch.whyNotSafe)
    const listeners = [access.joinPage, sharing.gateway]
    const settings = attachSettings(server, { alerts, createScrub: repair.createScrub, listeners })
    // The features start in this order. Alerts and settings come last, because they monitor and reconfigure the other
    // features.
    const features: readonly Feature[] = [
      // Backups, editing and publishing add only routes, because the peer's `pinEditor` implements their operations.
      { routes: backupRoutes },
      { routes: editingRoutes },
      { routes: nameRoutes },
      repair,
      payouts,
      access,
      customers,
      sharing,
      jobWatch,
      alerts,
      settings
    ]
    for (const service of features.flatMap(({ services = [] }) => services)) await stack.start(service, abort)

    // 4. The HTTP APIs.
    const served = {
      routes: features.flatMap(({ routes = [] }) => routes),
      gateway: sharing.gateway,
      secretInvitation: access.secretInvitation,
      rewards: payouts.rewards,
      requests: customers.requests,
      onSent: downloads.count
    }
    const apis = await startApis(server, served, stack, abort)

    // 5. The jobs, which are clients of the REST API.
    await stack.start(jobs.runs, abort)

    abort.signal?.throwIfAborted()
    const { peer, transport, ipfs: { connector } } = server
    const embedded = connector instanceof HeliaConnector ? connector.backend : undefined
    const { signer } = prepared.access
    const stop = async (): Promise<void> => await stack.stop()
    return { peer, transport, embedded, live: settings.live, signer, localRoutes: access.localRoutes, ...apis, stop }
  } catch (error) {
    const log = options.logger.forComponent('service')
    await stack.stop().catch((failure: unknown) => log.error('failed to clean up after a failed start', failure))
    throw error
  }
}
