/** Exchanges metrics over the pubsub topic `monitor.metrics`. */
import type { PeerId } from '@libp2p/interface'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { AbortOptions, Clock, ComponentLogger, Logger } from '../../base/component.ts'
import { errorText, silentLogger, systemClock, timeSince } from '../../base/component.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import type { PubSubMessage, Transport } from '../transport/transport.ts'
import { FailureDetector } from './failure-detector.ts'
import { Instances } from './instances.ts'
import { decodeMetric, encodeMetric } from './metric-codec.ts'
import type { MetricLimits } from './metric-store.ts'
import { isExpired, MetricStore } from './metric-store.ts'
import type { Alert, Metric, PingValue } from './metric.ts'
import type { Monitor } from './monitor.ts'
import type { PeerClock } from './peer-clocks.ts'
import { PeerClocks } from './peer-clocks.ts'
import { decodePingValue, maxInstance } from './ping-value.ts'

/** The topic on which every peer publishes its metrics. */
export const metricsTopic = 'monitor.metrics'

/**
 * Maximum TTL in ms accepted for other peers' metrics and pings. Without this cap, a peer that left could stay in the
 * peerset indefinitely.
 */
const maxTtl = 86_400_000
const maxPingTtl = 3_600_000
/** Minimum time in ms between warnings that one peer's metrics had already expired on arrival. */
const lateInterval = 3_600_000
const maxLate = 256

/**
 * How late a periodic check may run, in ms, before the monitor assumes that the process was suspended or the clock
 * jumped. Shorter delays are normal on a busy machine.
 */
const lateness = 5000

/** Maximum number of stored alerts. The oldest are dropped first. */
const maxAlerts = 1000

type MonitorTransport = Pick<Transport, 'peerId' | 'pubsub' | 'connectedPeers' | 'penalize'>

export interface PubsubMonitorComponents {
  readonly transport: MonitorTransport
  readonly clock?: Clock | undefined
  readonly logger?: ComponentLogger | undefined
}

/** Options of the monitor; `monitor.pubsubmon` in the configuration. */
export interface PubsubMonitorOptions {
  /** Interval in ms between checks for expired metrics. @default 15_000 */
  readonly checkInterval?: number | undefined
  readonly limits?: Partial<MetricLimits> | undefined
}

/** A monitor that shares metrics by broadcast. */
export const pubsubMonitor = (components: PubsubMonitorComponents, options: PubsubMonitorOptions = {}): Monitor =>
  new PubsubMonitor(components, options)

class PubsubMonitor implements Monitor {
  readonly #transport: MonitorTransport
  readonly #clock: Clock
  readonly #log: Logger
  /** Rate-limited log for messages that other peers can trigger. */
  readonly #limitedLog: Logger
  readonly #checkInterval: number
  readonly #store: MetricStore
  readonly #detector = new FailureDetector()
  readonly #listeners = new Set<(alert: Alert) => void>()
  /** Caches parsed ping values, which are read often. */
  readonly #pings = new WeakMap<Metric, { readonly value: PingValue | undefined }>()
  /** For each peer ID, the time of the last warning that the peer's metrics arrived already expired. */
  readonly #late = new Map<string, number>()
  readonly #clocks: PeerClocks
  readonly #instances = new Instances()
  #alerts: readonly Alert[] = []
  /** The time of the monitor's last activity, used to detect suspension and clock jumps. */
  #activeAt = 0
  #tasks: TaskGroup | undefined
  #unsubscribe: (() => void) | undefined

  constructor (
    { transport, clock = systemClock, logger = silentLogger }: PubsubMonitorComponents,
    { checkInterval = 15_000, limits }: PubsubMonitorOptions
  ) {
    this.#transport = transport
    this.#clock = clock
    this.#log = logger.forComponent('monitor')
    this.#limitedLog = limitedLog(this.#log, clock.now)
    this.#checkInterval = checkInterval
    this.#clocks = new PeerClocks(clock.now())
    this.#store = new MetricStore(limits, () => transport.connectedPeers())
  }

  async start (): Promise<void> {
    if (this.#tasks !== undefined) return
    this.#tasks = new TaskGroup({ clock: this.#clock, log: this.#log })
    this.#activeAt = this.#clock.now()
    this.#clocks.restart(this.#activeAt)
    this.#unsubscribe = this.#transport.pubsub.subscribe(metricsTopic, ({ data }) => {
      this.#receive(decodeMetric(data))
    }, (message) => this.#isMetric(message))
    this.#tasks.repeat('the check for expired metrics', this.#checkInterval, () => this.#check())
  }

  async stop (): Promise<void> {
    const stopping = this.#tasks?.stop()
    this.#tasks = undefined
    this.#unsubscribe?.()
    this.#unsubscribe = undefined
    await stopping
  }

  async publish (metric: Metric, _options?: AbortOptions): Promise<void> {
    if (!metric.valid || isExpired(metric, this.#clock.now())) {
      this.#log.warn('not publishing invalid metric', metric.name)
      return
    }
    this.log(metric)
    await this.#transport.pubsub.publish(metricsTopic, encodeMetric({ ...metric, receivedAt: 0n }))
  }

  log (metric: Metric): void {
    const now = this.#wake()
    const stamped = { ...metric, receivedAt: BigInt(Math.trunc(now)) * 1_000_000n }
    if (!this.#store.add(stamped, now)) {
      this.#log.debug(
        'dropped a metric because of a metric store limit',
        metric.name.slice(0, 64),
        metric.peer.toString()
      )
    }
  }

  latestValid (name: string): readonly Metric[] {
    return this.#store.latestValid(name, this.#wake())
  }

  newest (): Iterable<Metric> {
    return this.#store.newest()
  }

  latestPing (peer: PeerId): PingValue | undefined {
    const metric = this.#store.latest('ping', peer)
    if (metric === undefined) return undefined
    const known = this.#pings.get(metric) ?? { value: this.#parsePing(metric) }
    this.#pings.set(metric, known)
    return known.value
  }

  clocks (): readonly PeerClock[] | undefined {
    return this.#clocks.all(this.#wake()) ?? (this.#transport.connectedPeers().length === 0 ? [] : undefined)
  }

  doubled (): readonly PeerId[] {
    return this.#instances.doubled(this.#wake())
  }

  raise (trouble: Pick<Alert, 'peer' | 'name' | 'value'>): void {
    const now = this.#clock.now()
    const at = BigInt(Math.trunc(now)) * 1_000_000n
    this.#emit([{
      ...trouble,
      expire: at,
      receivedAt: at,
      valid: true,
      weight: 0n,
      partitionable: false,
      triggeredAt: now
    }])
  }

  metricNames (): readonly string[] {
    return this.#store.names()
  }

  alerts (): readonly Alert[] {
    return this.#alerts
  }

  onAlert (listener: (alert: Alert) => void): () => void {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }

  /**
   * Accepts a pubsub message only if it is a metric that describes its own sender. All metrics from Go peers meet this
   * rule. Rejected messages are not forwarded.
   */
  #isMetric ({ from, data }: PubSubMessage): boolean {
    try {
      if (decodeMetric(data).peer.equals(from)) return true
      this.#transport.penalize(from, 'metrics whose peer ID is not that of the sender', 10)
    } catch (error) {
      this.#log.debug('dropped a malformed metric', from.toString(), errorText(error))
      this.#transport.penalize(from, 'malformed metrics', 5)
    }
    return false
  }

  /**
   * Stores a received metric, unless it has already expired. An expired metric (a replay, or from a peer whose clock is
   * behind) must not replace a valid metric.
   */
  #receive (metric: Metric): void {
    const now = this.#wake()
    if (
      metric.name === 'ping' && !metric.peer.equals(this.#transport.peerId)
      && this.#parsePing(metric)?.life === undefined
    ) this.#clocks.record(metric, now)
    if (isExpired(metric, now)) {
      this.#warnLate(metric, now)
      return
    }
    const latest = BigInt(Math.trunc(now + (metric.name === 'ping' ? maxPingTtl : maxTtl))) * 1_000_000n
    this.log(metric.expire > latest ? { ...metric, expire: latest } : metric)
    if (metric.name === 'ping') this.#noteInstance(metric.peer, now)
  }

  /**
   * Records the instance ID in the sender's ping, to detect duplicate identities. Go peers send no instance ID, so
   * their IPFS ID is used instead. This still detects a clone that has a different IPFS node.
   */
  #noteInstance (peer: PeerId, now: number): void {
    const { instance, ipfsId } = this.latestPing(peer) ?? {}
    const name = instance ?? ipfsId?.toString()
    if (name !== undefined) this.#instances.record(peer, name, now)
  }

  met (peer: PeerId, instance: string): void {
    if (instance.length <= maxInstance) this.#instances.record(peer, instance, this.#wake())
  }

  #warnLate ({ name, peer, expire }: Metric, now: number): void {
    const key = peer.toString()
    const warnedAt = this.#late.get(key)
    if (warnedAt === undefined ? this.#late.size >= maxLate : timeSince(this.#clock, warnedAt) < lateInterval) return
    this.#late.set(key, now)
    this.#limitedLog.warn(
      'received an expired metric (check the clocks of both peers):',
      name,
      key,
      `${(now - Number(expire / 1_000_000n)) / 1000} s ago`
    )
  }

  #parsePing (metric: Metric): PingValue | undefined {
    try {
      return decodePingValue(metric.value)
    } catch (error) {
      this.#log.debug('invalid ping value', metric.peer.toString(), errorText(error))
      return undefined
    }
  }

  /**
   * Returns the current time. If the process was suspended or the clock jumped, this method also extends the expiry of
   * the stored metrics, because no new metrics could arrive during that gap.
   */
  #wake (): number {
    const now = this.#clock.now()
    const paused = now - this.#activeAt
    if (this.#tasks !== undefined && (paused > this.#checkInterval + lateness || paused < -lateness)) {
      this.#store.renew(this.#activeAt, now)
      this.#clocks.restart(now)
      this.#instances.restart()
    }
    this.#activeAt = now
    return now
  }

  #check (): void {
    const now = this.#wake()
    const alerts = this.#detector.check(this.#store.newest(), now)
    for (const { name, peer } of alerts) this.#limitedLog.info('metric expired', name, peer.toString())
    this.#emit(alerts)
  }

  #emit (alerts: readonly Alert[]): void {
    if (alerts.length > 0) this.#alerts = [...alerts.toReversed(), ...this.#alerts].slice(0, maxAlerts)
    for (const alert of alerts) {
      for (const listener of this.#listeners) {
        try {
          listener(alert)
        } catch (error) {
          this.#log.error('alert listener failed', errorText(error))
        }
      }
    }
  }
}
