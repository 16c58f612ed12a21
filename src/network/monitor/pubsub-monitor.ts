/** Exchanges metrics over the pubsub topic `monitor.metrics`. */
import type { PeerId } from '@libp2p/interface'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { AbortOptions, Clock, ComponentLogger, Logger } from '../../base/component.ts'
import { errorText, monotonicTime, silentLogger, systemClock, timeSince } from '../../base/component.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import { type SignedMessage, signedMessageOf } from '../transport/signed-message.ts'
import type { PubSubMessage, Transport } from '../transport/transport.ts'
import { FailureDetector } from './failure-detector.ts'
import { Instances } from './instances.ts'
import { decodeMetric, encodeMetric } from './metric-codec.ts'
import type { MetricLimits } from './metric-store.ts'
import { isExpired, MetricStore, milliseconds, nanoseconds } from './metric-store.ts'
import type { Alert, Metric, PingValue } from './metric.ts'
import type { MetricExchange, MetricPolicy, Monitor } from './monitor.ts'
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
/** How late such a check must be, in ms, to count for `suspensions`. */
const longPause = 60_000

/** Maximum number of stored alerts. The oldest are dropped first. */
const maxAlerts = 1000
/** How long the monitor counts as over its limit after it has dropped a metric, in ms. It outlasts any ping interval. */
const overLimitTime = 1_200_000
/**
 * The number of bytes by which a signed message may exceed its metric's name and value, and still be kept. The limits of
 * the store thus also apply to the messages.
 */
const maxEnvelope = 1024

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
  readonly exchange: MetricExchange = {
    messageOf: (metric) => this.#messages.get(metric),
    isNew: ({ name, peer }, { sequenceNumber }) => {
      const stored = this.#store.latest(name, peer)
      return sequenceNumber > ((stored && this.#messages.get(stored))?.sequenceNumber ?? -1n)
    },
    adopt: (metric, message) => {
      if (!isExpired(metric, this.#wake())) this.#keep(metric, message)
    },
    freeze: () => {
      this.#frozenAt ??= this.#wake()
    },
    thaw: ({ renew }) => {
      const now = this.#wake()
      if (renew) this.#store.renew(this.#frozenAt ?? now, now)
      this.#frozenAt = undefined
      this.#clocks.restart(now)
      this.#instances.restart()
    },
    isFrozen: () => this.#frozenAt !== undefined
  }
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
  readonly #messages = new WeakMap<Metric, SignedMessage>()
  /** For each peer ID, the time of the last warning that the peer's metrics arrived already expired. */
  readonly #late = new Map<string, number>()
  readonly #clocks: PeerClocks
  readonly #instances = new Instances()
  #alerts: readonly Alert[] = []
  #suspensions = 0
  /** The time of the monitor's last activity, used to detect suspension and clock jumps. */
  #activeAt = 0
  /** The monotonic time at which a limit last kept a member's metric from being stored. */
  #droppedAt = -Infinity
  /** The time at which the validity of metrics is judged while their expiry is stopped. */
  #frozenAt: number | undefined
  #policy: MetricPolicy | undefined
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
    const connected = new WeakMap<readonly PeerId[], ReadonlySet<string>>()
    this.#store = new MetricStore(limits, (peer) => {
      const peers = transport.connectedPeers()
      const ids = connected.get(peers) ?? new Set([transport.peerId, ...peers].map(String))
      connected.set(peers, ids)
      return ids.has(peer.toString()) || this.#policy?.isRecognized(peer) === true
    })
  }

  setPolicy (policy: MetricPolicy): void {
    this.#policy = policy
  }

  isOverLimit (): boolean {
    return monotonicTime(this.#clock) - this.#droppedAt < overLimitTime
  }

  async start (): Promise<void> {
    if (this.#tasks !== undefined) return
    this.#tasks = new TaskGroup({ clock: this.#clock, log: this.#log })
    this.#activeAt = this.#clock.now()
    this.#clocks.restart(this.#activeAt)
    this.#transport.pubsub.carriesMetrics?.(metricsTopic, (data) => {
      const { name, expire } = decodeMetric(data)
      return { name, life: milliseconds(expire) - this.#clock.now() }
    })
    this.#unsubscribe = this.#transport.pubsub.subscribe(metricsTopic, (message) => {
      this.#receive(decodeMetric(message.data), signedMessageOf(message))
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
    this.#add(metric)
  }

  /** Stores a metric with its time of arrival, and returns it in that form. */
  #add (metric: Metric): Metric {
    const now = this.#wake()
    const stamped = { ...metric, receivedAt: nanoseconds(now) }
    const result = this.#store.add(stamped, now)
    if (result === 'stored') return stamped
    const isTooLarge = result === 'too large'
    if (!isTooLarge || this.#policy?.isRecognized(metric.peer) === true) this.#droppedAt = monotonicTime(this.#clock)
    if (isTooLarge) {
      this.#limitedLog.warn(
        'dropped a metric that exceeds the limits:',
        metric.name.slice(0, 64),
        metric.peer.toString()
      )
    } else this.#limitedLog.warn('the metrics of some peers are dropped, because the metric store is full')
    return stamped
  }

  latestValid (name: string): readonly Metric[] {
    return this.#store.latestValid(name, this.#frozenAt ?? this.#wake())
  }

  validMetric (name: string, peer: PeerId): Metric | undefined {
    const now = this.#frozenAt ?? this.#wake()
    const metric = this.#store.latest(name, peer)
    return metric?.valid === true && !isExpired(metric, now) ? metric : undefined
  }

  expire (peer: PeerId): void {
    const now = this.#frozenAt ?? this.#wake()
    for (const metric of [...this.#store.newest()].filter((each) => each.peer.equals(peer) && !isExpired(each, now))) {
      const [expired, message] = [{ ...metric, expire: nanoseconds(now - 1) }, this.#messages.get(metric)]
      this.#store.add(expired, now)
      // Without its message, the same metric would count as new when another peer passes it on.
      if (message !== undefined) this.#messages.set(expired, message)
    }
  }

  newest (): Iterable<Metric> {
    return this.#store.newest()
  }

  latestPing (peer: PeerId): PingValue | undefined {
    const metric = this.#store.latest('ping', peer)
    return metric && this.#pingValueOf(metric)
  }

  clocks (): readonly PeerClock[] | undefined {
    if (this.#frozenAt !== undefined) return undefined
    return this.#clocks.all(this.#wake()) ?? (this.#transport.connectedPeers().length === 0 ? [] : undefined)
  }

  doubled (): readonly PeerId[] {
    return this.#instances.doubled(this.#wake())
  }

  raise (trouble: Pick<Alert, 'peer' | 'name' | 'value'>): void {
    const now = this.#clock.now()
    const at = nanoseconds(now)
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
  #receive (metric: Metric, message: SignedMessage | undefined): void {
    const now = this.#wake()
    const isLate = isExpired(metric, now)
    if (isLate) this.#warnLate(metric, now)
    const received = isLate ? metric : this.#keep(metric, message)
    if (metric.name !== 'ping') return
    const ping = this.#pingValueOf(received)
    if (ping?.life === undefined && !metric.peer.equals(this.#transport.peerId)) this.#clocks.record(metric, now)
    if (!isLate) this.#noteInstance(metric.peer, now)
  }

  #keep (metric: Metric, message: SignedMessage | undefined): Metric {
    const { name, value } = metric
    const latest = nanoseconds(this.#wake() + (name === 'ping' ? maxPingTtl : maxTtl))
    const stored = this.#add(metric.expire > latest ? { ...metric, expire: latest } : metric)
    if (message !== undefined && message.bytes.length <= name.length + value.length + maxEnvelope) {
      this.#messages.set(stored, message)
    }
    return stored
  }

  /**
   * Records the instance ID in the sender's ping, to detect duplicate identities. Go peers send no instance ID, so
   * their IPFS ID is used instead. This still detects a clone that has a different IPFS node.
   */
  #noteInstance (peer: PeerId, now: number): void {
    const { instance, ipfsId, life = 0 } = this.latestPing(peer) ?? {}
    const name = instance ?? ipfsId?.toString()
    if (name !== undefined) this.#instances.record(peer, name, now, Math.min(life, maxPingTtl))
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
      `${(now - milliseconds(expire)) / 1000} s ago`
    )
  }

  #pingValueOf (metric: Metric): PingValue | undefined {
    const known = this.#pings.get(metric) ?? { value: this.#parsePing(metric) }
    this.#pings.set(metric, known)
    return known.value
  }

  #parsePing (metric: Metric): PingValue | undefined {
    try {
      return decodePingValue(metric.value)
    } catch (error) {
      this.#log.debug('invalid ping value', metric.peer.toString(), errorText(error))
      return undefined
    }
  }

  suspensions (): number {
    this.#wake()
    return this.#suspensions
  }

  /**
   * Returns the current time. If the process was suspended or the clock jumped, this method also extends the expiry of
   * the stored metrics, because no new metrics could arrive during that gap.
   */
  #wake (): number {
    const now = this.#clock.now()
    const paused = now - this.#activeAt
    const isExpiring = this.#tasks !== undefined && this.#frozenAt === undefined
    if (isExpiring && (paused > this.#checkInterval + lateness || paused < -lateness)) {
      this.#store.renew(this.#activeAt, now)
      this.#clocks.restart(now)
      this.#instances.restart()
    }
    if (this.#tasks !== undefined && Math.abs(paused) > this.#checkInterval + longPause) this.#suspensions++
    this.#activeAt = now
    return now
  }

  #check (): void {
    const now = this.#wake()
    if (this.#frozenAt !== undefined) return
    this.#limitLifetimes(now)
    const alerts = this.#detector.check(this.#store.newest(), now)
    for (const { name, peer } of alerts) this.#limitedLog.info('metric expired', name, peer.toString())
    this.#emit(alerts)
  }

  /**
   * Ends the metrics that have outlived the TTL that the policy allows. That cannot be decided when a metric arrives,
   * because this peer may not know the size of the cluster yet.
   */
  #limitLifetimes (now: number): void {
    for (const metric of this.#store.newest()) {
      const end = milliseconds(metric.receivedAt) + (this.#policy?.longestTtl(metric) ?? Infinity)
      if (end < now && !isExpired(metric, now)) this.#store.add({ ...metric, expire: nanoseconds(end) }, now)
    }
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
