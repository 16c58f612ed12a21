/** Publishes this peer's ping and informer metrics. */
import type { PeerId } from '@libp2p/interface'
import { pauseFor, within, withTimeout } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText, monotonicTime } from '../../base/component.ts'
import { nanoseconds } from '../../network/monitor/metric-store.ts'
import type { Metric, PingValue } from '../../network/monitor/metric.ts'
import { isVital, regularInterval, regularTtl } from '../../network/monitor/pace.ts'
import { encodePingValue } from '../../network/monitor/ping-value.ts'
import { isReachable } from '../../network/transport/addresses.ts'
import type { PeerContext } from '../components.ts'
import type { Informer } from '../informer/informer.ts'
import { positionOf } from '../members/known-changes.ts'
import { isOnline } from '../members/peer-profile.ts'
import { PacedMetrics, type Reading } from './paced-metrics.ts'

/**
 * TTL in ms of the ping that a peer sends when it shuts down, and of a metric that it withdraws. It must be long enough
 * that a receiver whose clock is slightly off does not see the metric as expired.
 */
const finalTtl = 10_000
/** Timeout in ms of the ID request to the local IPFS node. On timeout, the last known IPFS identity is used. */
const ipfsIdTimeout = 5_000
/** Time in ms after which a storage that does not respond counts as failed. It is shorter than the TTL of a ping. */
const storageTimeout = 10_000

const pingReading: Reading = { source: 'ping', name: 'ping', value: '', summary: '', weight: 0n, partitionable: false }

type Components = Pick<
  PeerContext,
  'self' | 'options' | 'connector' | 'consensus' | 'freshness' | 'monitor' | 'scale' | 'clock' | 'random' | 'log'
>

/** Publishes metrics, and caches the last known IPFS identity. */
export class MetricsPublisher {
  readonly #components: Components
  readonly #instance = crypto.getRandomValues(new Uint32Array(2)).reduce((text, part) => text + part.toString(36), '')
  readonly #paced: PacedMetrics
  #identity: PingValue
  #isIpfsUp = false
  #storageFailure = ''
  #hasPinged = false
  /** The monotonic time from which the intervals of all metrics are counted. */
  #origin: number | undefined
  #refreshing: Promise<void> | undefined
  #onIpfsBack: (() => void) | undefined
  /** Whether the ping announces this peer as a reconciler candidate. */
  isReconciler = false
  /** Whether the ping announces that this peer checks its blocks on request, and has its position in the log. */
  verifies = false

  constructor (components: Components) {
    this.#components = components
    this.#paced = new PacedMetrics(components)
    this.#identity = { ...this.#self(), ipfsAddresses: [] }
  }

  /**
   * The identity that this peer sends in its pings. While the IPFS node is down, it contains the node's last known
   * identity.
   */
  get identity (): PingValue {
    return this.#identity
  }

  /** True if IPFS responded to the last request, and its storage worked. */
  get isIpfsUp (): boolean {
    return this.#isIpfsUp
  }

  /** Sets the listener that is called when IPFS responds again after a failed request. */
  onIpfsBack (listener: () => void): void {
    this.#onIpfsBack = listener
  }

  /** Requests and caches the IPFS identity. Rejects if IPFS does not respond, but not if its storage has failed. */
  async refreshIdentity (options: AbortOptions = {}, checksStorage = true): Promise<void> {
    try {
      const { id, addresses, error } = await withTimeout(
        this.#components.clock,
        ipfsIdTimeout,
        options,
        async (limited) => await this.#components.connector.id(limited)
      )
      if (error !== '') throw new Error(error)
      this.#identity = { ...this.#self(), ipfsId: id, ipfsAddresses: addresses.filter(isReachable) }
    } catch (error) {
      this.#isIpfsUp = false
      throw error
    }
    const wasUp = this.#isIpfsUp
    this.#isIpfsUp = checksStorage ? await this.#hasStorage(options) : this.#storageFailure === ''
    if (this.#isIpfsUp && !wasUp) this.#onIpfsBack?.()
  }

  /** Checks a storage that has failed, and returns true if it works again. */
  async hasStorageAgain (options: AbortOptions): Promise<boolean> {
    return this.#storageFailure !== '' && await this.#hasStorage(options)
  }

  /** Checks the storage, and returns true if it works. Logs each new failure once. */
  async #hasStorage (options: AbortOptions): Promise<boolean> {
    const { connector, clock, log } = this.#components
    const failure = await within(clock, storageTimeout, options, connector.checkStorage)
      .then(() => '', errorText)
    options.signal?.throwIfAborted()
    if (failure !== '' && failure !== this.#storageFailure) log.error('the storage has failed:', failure)
    this.#storageFailure = failure
    return failure === ''
  }

  async publishPing (options: AbortOptions = {}): Promise<void> {
    // Skip the storage check so that it does not delay the first ping: no content can be added to this peer until that
    // ping is sent. The storage was already checked when the peer became ready.
    const isFirst = !this.#hasPinged
    this.#hasPinged = true
    const { clock, log, options: { monitorPingInterval } } = this.#components
    const refreshing = this.#refreshing ??= this.refreshIdentity(options, !isFirst)
      .catch((error: unknown) => log.debug('IPFS ID request failed:', errorText(error)))
      .finally(() => this.#refreshing = undefined)
    // A hanging IPFS node must not delay the ping until the last one has expired, because this peer would seem offline.
    await within(clock, monitorPingInterval / 2, options, async () => await refreshing).catch(() => {})
    options.signal?.throwIfAborted()
    // The position and the member list change on all members at once, and addresses change often.
    const state = { ...this.#pingValue(), ipfsAddresses: [], position: undefined, memberList: undefined }
    const reading = { ...pingReading, summary: encodePingValue(state), alarm: state.storageFailed }
    const ttl = this.#paced.ttlOf(reading, this.#defaultTtl, monitorPingInterval === regularInterval)
    if (ttl !== undefined) await this.#publishPing(Math.max(ttl, this.#components.options.leastMetricTtl()), options)
  }

  /**
   * Publishes a ping with a short TTL, so that other peers soon notice that this peer has left. The IPFS identity is
   * not refreshed first, because a browser tab that is closing has no time for that.
   */
  async publishFinalPing (options: AbortOptions = {}): Promise<void> {
    await Promise.all([this.#publishPing(finalTtl, options), this.#withdraw(({ name }) => isVital(name), options)])
  }

  /**
   * Announces that this peer is shutting down, if its metrics would otherwise stay valid for longer than the regular TTL.
   */
  async withdrawAll (options: AbortOptions = {}): Promise<void> {
    if (this.#paced.withdraw(({ source }) => source === 'ping').length > 0) await this.publishFinalPing(options)
    else await this.#withdraw(({ name }) => isVital(name), options)
  }

  /** Makes the next publication of each metric take place, even in a large cluster. */
  resend (): void {
    this.#paced.resend()
  }

  /** Stores a placeholder ping for a peer, so that the peer counts as live until its real ping arrives. */
  logFakePing (peer: PeerId): void {
    if (isOnline(this.#components.monitor, peer)) return
    this.#components.monitor.log(this.#metric(peer, pingReading, this.#defaultTtl))
  }

  async publishInformer (informer: Informer, options: AbortOptions = {}): Promise<void> {
    const { name: source, metricTtl } = informer
    const valid = new Set<string>()
    try {
      for (const metric of await informer.metrics(options)) {
        if (!metric.valid) {
          this.#components.log.warn('not publishing invalid metric', metric.name)
          continue
        }
        valid.add(metric.name)
        const reading = { ...metric, source, summary: metric.partitionable ? metric.value : '' }
        const ttl = this.#paced.ttlOf(reading, metricTtl, metricTtl === regularTtl)
        if (ttl !== undefined) {
          await this.#publish(reading, Math.max(ttl, this.#components.options.leastMetricTtl()), options)
        }
      }
    } finally {
      // A full or failed store reports no free space, and must stop receiving pins.
      const isStale = (reading: Reading): boolean => reading.source === source && !valid.has(reading.name)
      if (options.signal?.aborted !== true) await this.#withdraw(isStale, options)
    }
  }

  /** Makes the selected metrics expire soon, if they were published with the long TTL of a large cluster. */
  async #withdraw (isSelected: (reading: Reading) => boolean, options: AbortOptions): Promise<void> {
    for (const reading of this.#paced.withdraw(isSelected)) {
      if (reading.source !== 'ping') await this.#publish(reading, finalTtl, options)
    }
  }

  /** Publishes the metrics of every informer once. One failure does not stop the others. */
  async publishInformers (informers: readonly Informer[], options: AbortOptions = {}): Promise<void> {
    await Promise.all(informers.map(async (informer) => {
      try {
        await this.publishInformer(informer, options)
      } catch (error) {
        this.#components.log.warn(`informer ${informer.name} failed:`, errorText(error))
      }
    }))
  }

  /**
   * Publishes an informer's metrics now and every half TTL until the signal aborts. Retries sooner after a failure, and
   * logs a lasting failure once.
   */
  async runInformer (informer: Informer, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#components
    const ttl = informer.metricTtl > 0 ? informer.metricTtl : regularTtl
    const stopped = (): boolean => signal.aborted
    let logged: string | undefined
    while (!stopped()) {
      let wait = ttl / 2
      try {
        await this.publishInformer(informer, { signal })
        logged = undefined
      } catch (error) {
        if (stopped()) return
        const failure = errorText(error)
        if (failure !== logged) log.warn(`informer ${informer.name} failed:`, failure)
        logged = failure
        wait = ttl / 4
      }
      await pauseFor(clock, this.untilNext(wait), signal)
    }
  }

  /**
   * Returns the time in ms until the current interval ends. Metrics with the same interval thus keep leaving together,
   * in one frame, however long each takes to collect.
   */
  untilNext (interval: number): number {
    const now = monotonicTime(this.#components.clock)
    this.#origin ??= now
    const rest = interval - Math.abs(now - this.#origin) % interval
    // A timer may fire slightly early.
    return rest < interval / 100 ? rest + interval : rest
  }

  #self (): Pick<PingValue, 'peerName' | 'light' | 'instance'> {
    const { peername, lightPeer } = this.#components.options
    return { peerName: peername, instance: this.#instance, ...lightPeer === undefined ? {} : { light: true } }
  }

  get #defaultTtl (): number {
    return 2 * this.#components.options.monitorPingInterval
  }

  #pingValue (): PingValue {
    const { options, consensus, freshness: { lag } } = this.#components
    return {
      ...this.#identity,
      reconciler: this.isReconciler,
      storageFailed: !this.#isIpfsUp,
      verifies: this.verifies,
      kubo: this.verifies && this.#components.connector.properties.kind === 'kubo',
      memberList: consensus.trust.policy?.version,
      host: this.#components.options.hostId || undefined,
      partial: this.#components.options.tracker?.share !== undefined,
      position: this.verifies ? positionOf(consensus) : undefined,
      ipns: this.#components.options.ipnsAddresses(),
      traits: options.lightPeer === undefined ? ['withdraws', 'hides', ...options.traits() ?? []] : undefined,
      lag: lag?.state,
      lagCause: lag?.cause
    }
  }

  async #publishPing (life: number, options: AbortOptions): Promise<void> {
    const value = encodePingValue({ ...this.#pingValue(), life: life === this.#defaultTtl ? undefined : life })
    await this.#publish({ ...pingReading, value }, life, options)
  }

  async #publish (reading: Reading, ttl: number, options: AbortOptions): Promise<void> {
    await this.#components.monitor.publish(this.#metric(this.#components.self, reading, ttl), options)
  }

  #metric (peer: PeerId, { name, value, weight, partitionable }: Reading, ttl: number): Metric {
    const expire = nanoseconds(this.#components.clock.now() + ttl)
    return { name, peer, value, expire, valid: true, weight, partitionable, receivedAt: 0n }
  }
}
