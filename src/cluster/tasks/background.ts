/** Starts, cancels and awaits all background tasks of a peer. */
import { TaskGroup } from '../../base/async/task-group.ts'
import { type AbortOptions, errorText, type Startable } from '../../base/component.ts'
import type { Bootstrapping, PeerContext } from '../components.ts'
import type { Informer } from '../informer/informer.ts'
import type { KuboFeeder } from '../ipfs/kubo-feeder.ts'
import type { Acceptance } from '../members/acceptance.ts'
import { duplicateCheckInterval, DuplicateIdentityDetector } from '../members/duplicate-identity.ts'
import type { Members } from '../members/members.ts'
import type { PeerDiscovery } from '../members/peer-discovery.ts'
import { discoveryInterval } from '../members/peer-discovery.ts'
import type { PeersService } from '../members/peers.ts'
import type { Maintenance } from './maintenance.ts'
import type { MetricsPublisher } from './metrics-publisher.ts'
import { waitForIpfs } from './readiness.ts'

/**
 * Delay in ms between a new connection and the extra ping that it triggers. Connections made within this delay share
 * one ping.
 */
const connectPingDelay = 1_000
/**
 * After a new connection, this peer publishes an extra ping. If at most this many peers are online, it also publishes
 * its metrics, so that the newly connected peer can allocate pins to it at once. In such a small cluster, an allocation
 * may need every peer.
 */
const smallCluster = 10

/** @internal */
export interface BackgroundComponents {
  readonly context: PeerContext
  readonly bootstrap: Bootstrapping | undefined
  /** Called when the first attempt to dial the known peers has ended. */
  readonly onDialed: () => void
  /** Only set on a light peer. */
  readonly discovery: PeerDiscovery | undefined
  readonly informers: readonly Informer[]
  /**
   * Connects to the kubo nodes of Go peers. Set only if those nodes cannot discover this peer's IPFS node by
   * themselves.
   */
  readonly kuboFeeder: KuboFeeder | undefined
  readonly members: Members
  readonly metrics: MetricsPublisher
  readonly peers: PeersService
  readonly maintenance: Maintenance
  readonly acceptance: Acceptance
}

export interface AnnounceOptions extends AbortOptions {
  /** Announces that the peer is about to shut down. @default false */
  readonly isLeaving?: boolean | undefined
}

/** @internal */
export class Background implements Startable {
  readonly #components: BackgroundComponents
  readonly tasks: TaskGroup
  readonly #ready = Promise.withResolvers<void>()
  readonly #undo: Array<() => void> = []
  #isReady = false
  #isConsensusReady = false
  #isPingScheduled = false
  #triggers = 0
  #isPublishing = false

  constructor (components: BackgroundComponents) {
    this.#components = components
    this.tasks = new TaskGroup(components.context)
    // Prevents an unhandled rejection if the peer stops and `ready()` was never called.
    this.#ready.promise.catch(() => {})
  }

  get isReady (): boolean {
    return this.#isReady
  }
  /** True once the consensus is ready for reads and writes. */
  get isConsensusReady (): boolean {
    return this.#isConsensusReady
  }

  /** Resolves once IPFS has responded and all tasks run. Rejects if the peer stops first. */
  async ready (): Promise<void> {
    await this.#ready.promise
  }

  async start (): Promise<void> {
    const { bootstrap, members, metrics, context: { transport, tracker, options } } = this.#components
    this.#undo.push(
      transport.onConnect((peer) => {
        members.connected(peer)
        this.#schedulePing(transport.connectedPeers().length === 1)
      }),
      transport.onDisconnect((peer) => {
        this.tasks.spawn('peer liveness check', async (abort) => {
          await members.reachability.left(peer, abort)
        })
      }),
      tracker.onChange(({ status }, progress) => {
        if (progress === undefined && (status === 'pinned' || status === 'unpinned')) this.trigger(1)
      })
    )
    metrics.onIpfsBack(() => {
      this.#onIpfsRestored()
    })
    // Publish the metrics as soon as space is freed. A full peer publishes no disk metric, so an add right after a
    // removal would otherwise not find this peer.
    this.#components.context.connector.onSpace(() => {
      if (this.#isReady) this.tasks.spawn('metrics', async (abort) => await this.publishInformers(abort))
    })
    this.tasks.spawn('members', async ({ signal }) => {
      await members.run(signal)
    })
    if (bootstrap === undefined) this.#components.onDialed()
    else {
      this.tasks.spawn('bootstrap', async (abort) => {
        await this.#bootstrap(bootstrap, abort)
      })
    }
    this.tasks.spawn('start', async ({ signal }) => {
      await this.#becomeReady(signal)
    })
    if (options.followerMode) this.#components.context.log.info('follower mode: this peer does not change the pinset')
  }

  async stop (): Promise<void> {
    for (const undo of this.#undo.splice(0)) undo()
    this.tasks.abort()
    this.#ready.reject(this.tasks.signal.reason)
    await this.tasks.idle()
    await this.#components.metrics.withdrawAll().catch((error: unknown) => {
      this.#components.context.log.warn('failed to announce the shutdown:', errorText(error))
    })
    if (this.#components.bootstrap !== undefined) await this.#components.bootstrap.stop()
  }

  /**
   * Counts `count` more pins, unpins or block puts. When the total reaches `informerTriggerInterval`, publishes the
   * informer metrics and resets the total.
   */
  trigger (count: number): void {
    const { context: { options: { informerTriggerInterval } } } = this.#components
    if (informerTriggerInterval === 0 || !this.#isReady) return
    this.#triggers += count
    if (this.#triggers < informerTriggerInterval || this.#isPublishing) return
    this.#isPublishing = true
    this.tasks.spawn('metrics', async (abort) => {
      // Publish again if the count has reached the threshold again in the meantime. This can happen because publishing
      // has to ask IPFS for its free space, which may be slow.
      while (this.#triggers >= informerTriggerInterval && !abort.signal.aborted) {
        this.#triggers = 0
        await this.publishInformers(abort)
      }
      this.#isPublishing = false
    })
  }

  /** Publishes the metrics of all informers immediately. */
  async publishInformers (options: AbortOptions): Promise<void> {
    await this.#components.metrics.publishInformers(this.#components.informers, options)
  }

  /**
   * Publishes this peer's metrics and ping immediately. With `isLeaving`, publishes only a short-lived final ping.
   * No-op until the peer is ready.
   */
  async announce ({ isLeaving = false, ...options }: AnnounceOptions): Promise<void> {
    if (!this.#isReady) return
    if (isLeaving) return await this.#components.metrics.publishFinalPing(options)
    this.#components.metrics.resend()
    await this.publishInformers(options)
    await this.#components.metrics.publishPing(options)
  }

  /**
   * Called after this peer has joined a cluster. Publishes its metrics, connects its IPFS node to those of the other
   * peers, and retries failed pins.
   */
  async joined (options: AbortOptions): Promise<void> {
    // If the peer is not ready, there is nothing to do yet: it publishes, connects and recovers pins when it becomes
    // ready.
    if (!this.#isReady) return
    const { maintenance, peers, context: { clock, options: { monitorPingInterval } } } = this.#components
    await this.announce(options)
    this.tasks.spawn('swarm connect', async (abort) => {
      await clock.sleep(monitorPingInterval, abort)
      await peers.connectSwarms(abort)
    })
    this.tasks.spawn('recovery', async (abort) => {
      await maintenance.recover(abort)
    })
  }

  /**
   * Called when the IPFS node responds again after a restart. Retries the pins that failed during the downtime, and
   * reconnects the node to the IPFS nodes of other peers.
   */
  #onIpfsRestored (): void {
    // If the peer is not ready, there is nothing to do yet: it recovers pins and connects the IPFS nodes when it
    // becomes ready.
    if (!this.#isReady) return
    const { context: { log, options }, peers, maintenance } = this.#components
    log.info('IPFS is responding again')
    this.tasks.spawn('recovery', async (abort) => {
      await maintenance.recover(abort)
    })
    if (options.connectSwarmsDelay > 0) {
      this.tasks.spawn('swarm connect', async (abort) => {
        await peers.connectSwarms(abort)
      })
    }
  }

  async #bootstrap (bootstrap: Bootstrapping, options: AbortOptions): Promise<void> {
    try {
      for (const peer of await bootstrap.bootstrap(options)) this.#components.metrics.logFakePing(peer)
    } finally {
      this.#components.onDialed()
      // Start the periodic reconnection even if the initial bootstrap failed.
      if (options.signal?.aborted !== true) await bootstrap.start()
    }
  }

  async #becomeReady (signal: AbortSignal): Promise<void> {
    const { context, metrics } = this.#components
    const { consensus, tracker, log } = context
    // Wait for the consensus and for the IPFS node in parallel, so that the peer can report whether IPFS is up while
    // the consensus is still starting.
    const consensusReady = consensus.ready({ signal }).then(() => this.#isConsensusReady = true)
    await Promise.all([consensusReady, waitForIpfs(context, metrics, signal)])
    await tracker.start()
    this.#isReady = true
    this.#startLoops()
    log.info('** IPFS Cluster is READY **')
    this.#ready.resolve()
  }

  #startLoops (): void {
    const {
      context: { clock, consensus, options },
      discovery,
      informers,
      kuboFeeder,
      metrics,
      peers,
      maintenance
    } = this.#components
    for (const informer of informers) {
      this.tasks.spawn(informer.name, async ({ signal }) => {
        await metrics.runInformer(informer, signal)
      })
    }
    if (kuboFeeder !== undefined) {
      this.tasks.spawn('kubo feeder', async ({ signal }) => {
        await kuboFeeder.run(signal)
      })
    }
    const untilPing = (): number => metrics.untilNext(options.monitorPingInterval)
    this.tasks.repeat('ping', untilPing, async (abort) => await metrics.publishPing(abort), { now: true })
    // When failed storage works again, announce it without waiting for the next ping. No pin can move to this peer
    // until the other peers know.
    this.tasks.repeat('storage check', () => metrics.isIpfsUp ? options.monitorPingInterval : 1000, async (abort) => {
      if (await metrics.hasStorageAgain(abort)) await this.announce(abort)
    })
    this.tasks.repeat(
      'trust check',
      options.monitorPingInterval,
      async () => await this.#components.acceptance.review()
    )
    const duplicates = new DuplicateIdentityDetector(this.#components.context)
    this.tasks.repeat('duplicate identity check', duplicateCheckInterval, async (abort) => {
      await duplicates.check(abort)
    })
    if (discovery !== undefined) {
      // A hidden or resting tab looks less often.
      const interval = (): number => (options.leastMetricTtl() > 0 ? 5 : 1) * discoveryInterval
      this.tasks.repeat('peer discovery', interval, async (abort) => {
        await discovery.round(abort)
      })
    }
    this.tasks.repeat('recovery', options.pinRecoverInterval, async (abort) => await maintenance.recover(abort), {
      now: true
    })
    this.tasks.repeat('state sync', options.stateSyncInterval, async (abort) => {
      await maintenance.syncState(abort)
    })
    if (options.connectSwarmsDelay > 0) {
      this.tasks.spawn('swarm connect', async (abort) => {
        // Wait until the peerset contains another peer. This peer may be alone at first, for example if it started
        // before the machine's network was up.
        do await clock.sleep(options.connectSwarmsDelay, abort)
        while ((await consensus.peerset.peers()).length === 1)
        await peers.connectSwarms(abort)
      })
    }
  }

  /**
   * Publishes an extra ping, so that a newly connected peer need not wait for the next regular one. In a large cluster,
   * that peer requests the metrics instead, and only the first connection after an outage causes a ping.
   */
  #schedulePing (isFirst: boolean): void {
    const { isLarge } = this.#components.context.scale
    if (this.#isPingScheduled || !this.#isReady || (isLarge && !isFirst)) return
    this.#isPingScheduled = true
    this.tasks.spawn('ping after connect', async (abort) => {
      await this.#components.context.clock.sleep(connectPingDelay, abort)
      this.#isPingScheduled = false
      if (isLarge) return await this.announce(abort)
      this.#components.metrics.resend()
      await this.#components.metrics.publishPing(abort)
      if (this.#components.context.monitor.latestValid('ping').length <= smallCluster) {
        await this.publishInformers(abort)
      }
    })
  }
}
