/** What this peer publishes of itself: its ping and its informers' metrics. */
import type { PeerId } from '@libp2p/interface'
import { withTimeout } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import type { Informer } from '../../informer/informer.ts'
import type { Metric, PingValue } from '../../monitor/metric.ts'
import { encodePingValue } from '../../monitor/ping-value.ts'
import { isReachable } from '../../transport/addresses.ts'
import type { PeerContext } from '../components.ts'

/** Ms between runs of an informer whose metrics name no time to live. */
const defaultInformerInterval = 30_000
/** Ms that the farewell ping of a peer is valid. It must arrive, also where a clock is a little off. */
const farewellLife = 10_000
/** Ms that our IPFS has to tell who it is, before its last answer is repeated. */
const ipfsIdTimeout = 5_000

type Components = Pick<PeerContext, 'self' | 'options' | 'connector' | 'monitor' | 'clock' | 'log'>

/** Publishes, and remembers what was last published of the IPFS. */
export class MetricsPublisher {
  readonly #components: Components
  readonly #instance = crypto.getRandomValues(new Uint32Array(2)).reduce((text, part) => text + part.toString(36), '')
  #identity: PingValue
  #ipfsAnswers = false
  #onIpfsBack: (() => void) | undefined

  constructor (components: Components) {
    this.#components = components
    this.#identity = { ...this.#self(), ipfsAddresses: [] }
  }

  /** The value of our pings; the last good answer of the IPFS when it is down. */
  get identity (): PingValue {
    return this.#identity
  }

  /** Whether the IPFS told who it is when it was last asked. */
  get ipfsAnswers (): boolean {
    return this.#ipfsAnswers
  }

  /** Calls the listener when the IPFS answers, and did not when it was last asked. */
  onIpfsBack (listener: () => void): void {
    this.#onIpfsBack = listener
  }

  /** Asks the IPFS who it is, and remembers it. Rejects when it does not answer. */
  async refreshIdentity (options: AbortOptions = {}): Promise<void> {
    try {
      const { id, addresses, error } = await withTimeout(
        this.#components.clock,
        ipfsIdTimeout,
        options,
        async (limited) => await this.#components.connector.id(limited)
      )
      if (error !== '') throw new Error(error)
      this.#identity = { ...this.#self(), ipfsId: id, ipfsAddresses: addresses.filter(isReachable) }
      if (this.#ipfsAnswers) return
      this.#ipfsAnswers = true
      this.#onIpfsBack?.()
    } catch (error) {
      this.#ipfsAnswers = false
      throw error
    }
  }

  async publishPing (options: AbortOptions = {}): Promise<void> {
    await this.refreshIdentity(options).catch((error: unknown) => {
      this.#components.log.debug('IPFS does not tell its ID', errorText(error))
    })
    options.signal?.throwIfAborted()
    await this.#publishPing(Math.max(this.#usualLife, this.#components.options.leastMetricTtl()), options)
  }

  /**
   * Publishes a ping of short validity, so that nobody waits for this peer as long as its last one says. It asks nobody
   * first, since a page that closes has no time.
   */
  async publishFarewell (options: AbortOptions = {}): Promise<void> {
    await this.#publishPing(farewellLife, options)
  }

  /** Counts a peer as a member at once, until its own ping comes. */
  logFakePing (peer: PeerId): void {
    if (this.#components.monitor.latestValid('ping').some((metric) => metric.peer.equals(peer))) return
    this.#components.monitor.log(this.#ping(peer, '', this.#usualLife))
  }

  async publishInformer (informer: Informer, options: AbortOptions = {}): Promise<void> {
    const metrics = await informer.metrics(options)
    // From now: a busy IPFS may take long to tell its space.
    const expire = this.#after(Math.max(informer.metricTtl, this.#components.options.leastMetricTtl()))
    for (const { name, value, weight, partitionable, valid } of metrics) {
      if (valid) {
        await this.#components.monitor.publish({
          name,
          value,
          weight,
          partitionable,
          valid,
          peer: this.#components.self,
          expire,
          receivedAt: 0n
        }, options)
      } else this.#components.log.warn('metric is not valid: not published', name)
    }
  }

  /** Every informer once; a failing one does not stop the others. */
  async publishInformers (informers: readonly Informer[], options: AbortOptions = {}): Promise<void> {
    await Promise.all(informers.map(async (informer) => {
      try {
        await this.publishInformer(informer, options)
      } catch (error) {
        this.#components.log.warn(`informer ${informer.name} failed:`, errorText(error))
      }
    }))
  }

  /** Publishes now and again until the signal fires: every half of its time to live, sooner after a failure. */
  async runInformer (informer: Informer, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#components
    const ttl = informer.metricTtl > 0 ? informer.metricTtl : defaultInformerInterval
    const stopped = (): boolean => signal.aborted
    while (!stopped()) {
      let wait = ttl / 2
      try {
        await this.publishInformer(informer, { signal })
      } catch (error) {
        if (stopped()) return
        log.warn(`informer ${informer.name} failed:`, errorText(error))
        wait = ttl / 4
      }
      try {
        await clock.sleep(wait, { signal })
      } catch {
        return
      }
    }
  }

  #self (): Pick<PingValue, 'peerName' | 'light' | 'instance'> {
    const { peername, lightPeer } = this.#components.options
    return { peerName: peername, instance: this.#instance, ...lightPeer === undefined ? {} : { light: true } }
  }

  get #usualLife (): number {
    return 2 * this.#components.options.monitorPingInterval
  }

  async #publishPing (life: number, options: AbortOptions): Promise<void> {
    const value = life === this.#usualLife ? this.#identity : { ...this.#identity, life }
    await this.#components.monitor.publish(this.#ping(this.#components.self, encodePingValue(value), life), options)
  }

  #ping (peer: PeerId, value: string, life: number): Metric {
    return {
      name: 'ping',
      peer,
      value,
      expire: this.#after(life),
      valid: true,
      weight: 0n,
      partitionable: false,
      receivedAt: 0n
    }
  }

  #after (ms: number): bigint {
    return BigInt(Math.trunc(this.#components.clock.now() + ms)) * 1_000_000n
  }
}
