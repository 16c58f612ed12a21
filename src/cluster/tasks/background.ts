/** What a peer does by itself while it runs; owned, cancelled and awaited in one place. */
import type { AbortOptions, Startable } from '../../component.ts'
import { errorText, every } from '../../component.ts'
import type { Informer } from '../../informer/informer.ts'
import type { Bootstrapping, PeerContext } from '../components.ts'
import type { KuboFeeder } from '../ipfs/kubo-feeder.ts'
import { Doubles, doublesInterval } from '../members/duplicate-identity.ts'
import type { Members } from '../members/members.ts'
import type { Introductions } from '../members/peer-discovery.ts'
import { introductionInterval } from '../members/peer-discovery.ts'
import type { PeersService } from '../members/peers.ts'
import type { Repinner } from '../pins/repin.ts'
import type { Upkeep } from './maintenance.ts'
import type { MetricsPublisher } from './metrics-publisher.ts'
import { waitForIpfs } from './readiness.ts'

/** Ms to collect new connections before one more ping greets them. */
const greetingDelay = 1_000

export interface BackgroundComponents {
  readonly context: PeerContext
  readonly bootstrap: Bootstrapping | undefined
  /** Of a light peer. */
  readonly introductions: Introductions | undefined
  readonly informers: readonly Informer[]
  /** Of a peer whose IPFS no kubo finds by itself. */
  readonly kuboFeeder: KuboFeeder | undefined
  readonly members: Members
  readonly metrics: MetricsPublisher
  readonly peers: PeersService
  readonly repinner: Repinner
  readonly upkeep: Upkeep
}

export interface AnnounceOptions extends AbortOptions {
  /** It will be gone in a moment. @default false */
  readonly isLeaving?: boolean | undefined
}

export class Background implements Startable {
  readonly #components: BackgroundComponents
  readonly #abort = new AbortController()
  readonly #tasks = new Set<Promise<void>>()
  readonly #ready = Promise.withResolvers<void>()
  readonly #undo: Array<() => void> = []
  #isReady = false
  #isAgreeing = false
  #greeting = false
  #triggers = 0
  #isTelling = false

  constructor (components: BackgroundComponents) {
    this.#components = components
    this.#ready.promise.catch(() => {})
  }

  get isReady (): boolean {
    return this.#isReady
  }
  /** The consensus can be read and written. */
  get isAgreeing (): boolean {
    return this.#isAgreeing
  }

  /** Resolves once the IPFS answered and everything runs; rejects when the peer stops before. */
  async ready (): Promise<void> {
    await this.#ready.promise
  }

  async start (): Promise<void> {
    const { bootstrap, members, metrics, context: { monitor, transport, tracker, options } } = this.#components
    this.#undo.push(
      monitor.onAlert(({ name, peer, value }) => {
        // A made-up ping has no value. When it expires, the member's own ping may just not have arrived yet.
        if (name === 'ping' && value !== '') {
          this.spawn('repinning', async (abort) => {
            await this.#components.repinner.peerLost(peer, abort)
          })
        }
      }),
      transport.onConnect(() => {
        this.#greet()
      }),
      transport.onDisconnect((peer) => {
        this.spawn('looking for a member', async (abort) => {
          await members.left(peer, abort)
        })
      }),
      tracker.onChange(({ status }, progress) => {
        if (progress === undefined && (status === 'pinned' || status === 'unpinned')) this.trigger(1)
      })
    )
    metrics.onIpfsBack(() => {
      this.#ipfsIsBack()
    })
    this.spawn('members', async ({ signal }) => {
      await members.run(signal)
    })
    if (bootstrap !== undefined) {
      this.spawn('bootstrap', async (abort) => {
        await this.#bootstrap(bootstrap, abort)
      })
    }
    this.spawn('start', async ({ signal }) => {
      await this.#becomeReady(signal)
    })
    if (options.followerMode) this.#components.context.log.info('this peer follows: it changes nothing in the cluster')
  }

  async stop (): Promise<void> {
    for (const undo of this.#undo.splice(0)) undo()
    const reason = new Error('the peer stops')
    this.#abort.abort(reason)
    this.#ready.reject(reason)
    while (this.#tasks.size > 0) await Promise.all(this.#tasks)
    if (this.#components.bootstrap !== undefined) await this.#components.bootstrap.stop()
  }

  /** Runs until it is done or the peer stops; a failure is logged. */
  spawn (name: string, work: (options: { readonly signal: AbortSignal }) => Promise<void>): void {
    const { signal } = this.#abort
    if (signal.aborted) return
    const task = work({ signal }).catch((error: unknown) => {
      if (!signal.aborted) this.#components.context.log.error(`${name} failed:`, errorText(error))
    }).finally(() => {
      this.#tasks.delete(task)
    })
    this.#tasks.add(task)
  }

  /** Counts pins, unpins and blocks put, for the metrics that follow them. */
  trigger (count: number): void {
    const { context: { options: { informerTriggerInterval } } } = this.#components
    if (informerTriggerInterval === 0 || !this.#isReady) return
    this.#triggers += count
    if (this.#triggers < informerTriggerInterval || this.#isTelling) return
    this.#isTelling = true
    this.spawn('metrics', async (abort) => {
      // A slow IPFS may take long to report its space. Changes in that time are published together afterwards.
      while (this.#triggers >= informerTriggerInterval && !abort.signal.aborted) {
        this.#triggers = 0
        await this.publishInformers(abort)
      }
      this.#isTelling = false
    })
  }

  /** Every informer's metrics, now. */
  async publishInformers (options: AbortOptions): Promise<void> {
    await this.#components.metrics.publishInformers(this.#components.informers, options)
  }

  /** Tells everybody of this peer now, or that it leaves. A peer that is not ready publishes nothing. */
  async announce ({ isLeaving = false, ...options }: AnnounceOptions): Promise<void> {
    if (!this.#isReady) return
    if (isLeaving) return await this.#components.metrics.publishFarewell(options)
    await this.publishInformers(options)
    await this.#components.metrics.publishPing(options)
  }

  /** After joining: tell everybody of us now, and catch up. */
  async joined (options: AbortOptions): Promise<void> {
    // A peer that is not ready publishes nothing; all of this then follows with readiness.
    if (!this.#isReady) return
    const { upkeep, peers, context: { clock, options: { monitorPingInterval } } } = this.#components
    await this.announce(options)
    this.spawn('connecting swarms', async (abort) => {
      await clock.sleep(monitorPingInterval, abort)
      await peers.connectSwarms(abort)
    })
    this.spawn('recovery', async (abort) => {
      await upkeep.recover(abort)
    })
  }

  /** A restarted IPFS has no connections, and pins that failed meanwhile are in error. */
  #ipfsIsBack (): void {
    // What follows readiness does all of this.
    if (!this.#isReady) return
    const { context: { log, options }, peers, upkeep } = this.#components
    log.info('IPFS answers again')
    this.spawn('recovery', async (abort) => {
      await upkeep.recover(abort)
    })
    if (options.connectSwarmsDelay > 0) {
      this.spawn('connecting swarms', async (abort) => {
        await peers.connectSwarms(abort)
      })
    }
  }

  async #bootstrap (bootstrap: Bootstrapping, options: AbortOptions): Promise<void> {
    try {
      for (const peer of await bootstrap.bootstrap(options)) this.#components.metrics.logFakePing(peer)
    } finally {
      // Whatever went wrong at first, members are looked for from time to time.
      if (options.signal?.aborted !== true) await bootstrap.start()
    }
  }

  async #becomeReady (signal: AbortSignal): Promise<void> {
    const { context, metrics } = this.#components
    const { consensus, tracker, log } = context
    // Both at once, so that a peer that waits for the consensus knows whether its IPFS responds.
    const agreeing = consensus.ready({ signal }).then(() => this.#isAgreeing = true)
    await Promise.all([agreeing, waitForIpfs(context, metrics, signal)])
    await tracker.start()
    this.#isReady = true
    this.#startLoops()
    log.info('** IPFS Cluster is READY **')
    this.#ready.resolve()
  }

  #startLoops (): void {
    const {
      context: { clock, consensus, log, options },
      introductions,
      informers,
      kuboFeeder,
      metrics,
      peers,
      upkeep
    } = this.#components
    const repeat = (
      name: string,
      interval: number,
      now: boolean,
      work: (options: AbortOptions) => Promise<void>
    ): void => {
      const onError = (error: unknown): void => {
        log.error(`${name} failed:`, errorText(error))
      }
      this.spawn(name, async ({ signal }) => {
        if (now) {
          await work({ signal }).catch((error: unknown) => {
            if (!signal.aborted) onError(error)
          })
        }
        await every(clock, interval, work, { signal, onError })
      })
    }
    for (const informer of informers) {
      this.spawn(informer.name, async ({ signal }) => {
        await metrics.runInformer(informer, signal)
      })
    }
    if (kuboFeeder !== undefined) {
      this.spawn('feeding kubos', async ({ signal }) => {
        await kuboFeeder.run(signal)
      })
    }
    repeat('ping', options.monitorPingInterval, true, async (abort) => {
      await metrics.publishPing(abort)
    })
    const doubles = new Doubles(this.#components.context)
    repeat('looking for a copy of this peer', doublesInterval, false, async (abort) => {
      await doubles.look(abort)
    })
    if (introductions !== undefined) {
      repeat('meeting members', introductionInterval, false, async (abort) => {
        await introductions.round(abort)
      })
    }
    repeat('recovery', options.pinRecoverInterval, true, async (abort) => {
      await upkeep.recover(abort)
    })
    repeat('state sync', options.stateSyncInterval, false, async (abort) => {
      await upkeep.syncState(abort)
    })
    if (options.connectSwarmsDelay > 0) {
      this.spawn('connecting swarms', async (abort) => {
        // Members may come later: the machine can be up before its network.
        do await clock.sleep(options.connectSwarmsDelay, abort)
        while ((await consensus.peerset.peers()).length === 1)
        await peers.connectSwarms(abort)
      })
    }
  }

  /** A newcomer should not wait for our next ping to know us. */
  #greet (): void {
    if (this.#greeting || !this.#isReady) return
    this.#greeting = true
    this.spawn('greeting', async (abort) => {
      await this.#components.context.clock.sleep(greetingDelay, abort)
      this.#greeting = false
      await this.#components.metrics.publishPing(abort)
    })
  }
}
