/** Runs the reconciler while repair is enabled on a server, announces it in the ping, and logs what it does. */
import { pauseFor } from '../../base/async/signals.ts'
import { Wakeable } from '../../base/async/wakeable-sleep.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import type { ReplicationComponents } from '../../cluster/assembly/replication-service.ts'
import type { PeerHost } from './peer-host.ts'
import { Reconciler, type WriteRule } from './reconciler/reconciler.ts'

/** The longest wait for a requested scan, in ms. It is shorter than the timeout of a forwarded request. */
const scanWait = 10_000

const writeTexts: Readonly<Record<WriteRule, string>> = {
  repair: 'added replicas to',
  rebalance: 'started to rebalance',
  remove: 'removed lost, failed or draining holders from',
  trim: 'removed surplus replicas from',
  restore: 'restored concurrent edits of'
}

export class Repair {
  readonly reconciler: Reconciler
  readonly #components: ReplicationComponents
  readonly #host: PeerHost
  readonly #pause: Wakeable
  /** The number of writes since the last log line. */
  readonly #writes = new Map<WriteRule, number>()
  /** Callbacks for the end of the next tick that starts. */
  readonly #waiters: Array<() => void> = []
  #loggedAt = -Infinity
  #acceptanceAt = -Infinity
  #isAnnounced = false
  #isActive = false

  constructor (components: ReplicationComponents, host: PeerHost) {
    const { options, clock, log } = components
    this.#components = components
    this.#host = host
    this.#pause = new Wakeable(clock)
    this.reconciler = new Reconciler(host, {
      gracePeriod: options.replicationGracePeriod,
      rebalance: options.replicationRebalance,
      onWrite: (rule, cid) => {
        log.debug('reconciler: %s %s', writeTexts[rule], cid)
        this.#writes.set(rule, (this.#writes.get(rule) ?? 0) + 1)
      }
    })
  }

  /** Runs until the signal aborts. */
  async run (signal: AbortSignal): Promise<void> {
    const { consensus, clock, log } = this.#components
    const failures = limitedLog(log, () => clock.now())
    const unlisten = consensus.log.reconciliation?.onForeignWrite(() => this.reconciler.sawOtherReconciler())
    const isStopped = (): boolean => signal.aborted
    while (!isStopped()) {
      const waiters = this.#waiters.splice(0)
      await this.#tick({ signal }).catch((error: unknown) => {
        if (!isStopped()) failures.warn('the reconciler failed, and will try again: %s', errorText(error))
      })
      this.#logWrites()
      for (const resolve of waiters) resolve()
      if (this.#waiters.length === 0) await this.#pause.sleep(this.reconciler.timing.tick, signal)
    }
    unlisten?.()
    for (const resolve of this.#waiters.splice(0)) resolve()
  }

  /** Requests a scan, and waits for it unless that takes long. */
  async scan (): Promise<void> {
    if (!this.reconciler.requestScan()) return
    const ended = new AbortController()
    this.#waiters.push(() => ended.abort())
    this.#pause.wake()
    await pauseFor(this.#components.clock, scanWait, ended.signal)
  }

  async #tick (options: AbortOptions): Promise<void> {
    const { isReady, log } = this.#components
    const { reconciler } = this
    // After repair is turned off, one more tick withdraws this peer as a candidate.
    const isOff = !this.#components.options.replicationRepair && !this.#isAnnounced && !this.#isActive
    if (isOff || !isReady()) return
    const now = this.#host.monotonic()
    if (now - this.#acceptanceAt >= reconciler.timing.scan && await this.#components.acceptance.check() !== 'unknown') {
      this.#acceptanceAt = now
    }
    await this.#announce(options)
    await reconciler.tick(options)
    await this.#announce(options)
    if (this.#isActive === (reconciler.active === this.#host.self)) return
    this.#isActive = !this.#isActive
    log.info(`this peer is ${this.#isActive ? 'now' : 'no longer'} the active reconciler`)
  }

  async #announce (options: AbortOptions): Promise<void> {
    if (this.#isAnnounced === this.reconciler.isCandidate) return
    this.#isAnnounced = !this.#isAnnounced
    await this.#components.announce(this.#isAnnounced, options)
  }

  /** Logs one line per minute at most, with the default grace period. */
  #logWrites (): void {
    const { timing, transfers, queued } = this.reconciler
    if (this.#writes.size === 0 || this.#host.monotonic() - this.#loggedAt < timing.scan / 5) return
    const done = Array.from(
      this.#writes,
      ([rule, pins]) => `${writeTexts[rule]} ${plural(pins, 'pin')}`
    )
    this.#components.log.info(`reconciler: ${done.join('; ')} (transfers: ${transfers.length}, queued: ${queued})`)
    this.#writes.clear()
    this.#loggedAt = this.#host.monotonic()
  }
}
