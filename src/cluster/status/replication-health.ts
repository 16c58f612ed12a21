/** Watches the replication of pins on a server: provides the report and its gauge, and raises the alert. */
import type { AbortOptions, Startable } from '../../component.ts'
import { errorText, every } from '../../component.ts'
import type {
  PinReplication,
  ReplicationCaveat,
  ReplicationReport,
  ReplicationState
} from '../../replication/report.ts'
import { replicationCaveats } from '../../replication/report.ts'
import { type Findings, Reporter } from '../../replication/reporter.ts'
import { type Timing, timingFor } from '../../replication/timing.ts'
import type { PeerContext } from '../components.ts'
import type { Member } from '../types.ts'

export interface ReplicationHealthComponents
  extends Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'clock' | 'log'>
{
  readonly members: () => readonly Member[]
  /** Returns a time in ms that never jumps. */
  readonly monotonic: () => number
}

/** The number of ping intervals after the start in which a holder that appears offline may just not have pinged yet. */
const startupPings = 3

export class ReplicationHealth implements Startable {
  readonly #components: ReplicationHealthComponents
  readonly #timing: Timing
  readonly #abort = new AbortController()
  readonly #reporter: Reporter
  #running = Promise.resolve()
  #startedAt = Infinity
  #counts: ReplicationReport['counts'] | undefined
  /** The last alert, while pins are overdue. */
  #alerted: { readonly at: number, readonly overdue: number } | undefined

  constructor (components: ReplicationHealthComponents) {
    const { self, options, consensus, members, clock, monotonic } = components
    this.#components = components
    this.#timing = timingFor(options.replicationGracePeriod)
    this.#reporter = new Reporter(
      {
        self: self.toString(),
        clock,
        monotonic,
        pins: (abort) => consensus.log.pinset.listed(abort),
        peers: () =>
          members().map(({ id, state, kind }) => ({
            id: id.toString(),
            online: state === 'present',
            light: kind === 'tab'
          })),
        pinsetVersion: () => {
          const { synced, height, dirty } = consensus.progress()
          return [synced, height, dirty, consensus.log.pinset.count()].join()
        }
      },
      this.#timing,
      this.#abort.signal
    )
  }

  /** The counts of the last periodic check. Undefined until the pings of other peers have had time to arrive. */
  get counts (): ReplicationReport['counts'] | undefined {
    return this.#counts
  }

  async start (): Promise<void> {
    const { clock, log, monotonic, options } = this.#components
    const interval = Math.max(this.#timing.tick, Math.min(options.monitorPingInterval, this.#timing.scan))
    this.#startedAt = monotonic()
    this.#running = every(clock, interval, async () => await this.#check(), {
      signal: this.#abort.signal,
      onError: (error) => log.error('failed to check the replication of pins:', errorText(error))
    })
  }

  async stop (): Promise<void> {
    this.#abort.abort(new Error('the peer is stopping'))
    await Promise.all([this.#running, this.#reporter.idle()])
  }

  async report (): Promise<ReplicationReport> {
    const { options: { followerMode, disableRepinning }, members } = this.#components
    const { scannedAt, pins, counts: { under_replicated, unavailable }, overdue, offline } = await this.#reporter
      .findings()
    const known = new Map(members().map((member) => [member.id.toString(), member]))
    return {
      scannedAt,
      pins,
      counts: { under_replicated, unavailable },
      overdue,
      gracePeriod: this.#timing.grace,
      repinning: followerMode ? 'follower' : disableRepinning ? 'off' : 'on',
      caveats: this.#caveats(),
      offline: Array.from(
        offline,
        ([id, held]) => ({ id, name: known.get(id)?.name ?? '', lastSeen: known.get(id)?.lastSeen, pins: held })
      ).sort((one, other) => other.pins - one.pins)
    }
  }

  list (state: ReplicationState, { signal }: AbortOptions = {}): AsyncIterable<PinReplication> {
    return this.#reporter.list(state, { signal })
  }

  #isStarting (): boolean {
    const { monotonic, options } = this.#components
    return monotonic() - this.#startedAt < startupPings * options.monitorPingInterval
  }

  #caveats (): readonly ReplicationCaveat[] {
    const { self, members, consensus } = this.#components
    const others = members().filter(({ id, kind }) => kind === 'server' && !id.equals(self))
    const { dirty, synced, known } = consensus.progress()
    const starting = this.#isStarting()
    const applies = {
      starting,
      isolated: !starting && others.length > 0 && others.every(({ state }) => state !== 'present'),
      syncing: dirty || synced < known
    }
    return replicationCaveats.filter((caveat) => applies[caveat])
  }

  async #check (): Promise<void> {
    if (this.#isStarting()) return
    const findings = await this.#reporter.findings(this.#timing.scan)
    this.#counts = findings.counts
    if (!this.#components.options.followerMode) this.#alert(findings)
  }

  /** Raises the alert when pins become overdue. Repeats it daily, or after a grace period if more are overdue. */
  #alert ({ overdue, counts }: Findings): void {
    const { self, monitor, log, monotonic } = this.#components
    const last = this.#alerted
    if (overdue === 0) {
      if (last === undefined || counts.under_replicated > 0) return
      log.info('all pins have their minimum number of replicas again')
      this.#alerted = undefined
      return
    }
    if (last !== undefined && monotonic() - last.at < this.#timing[overdue > last.overdue ? 'grace' : 'day']) return
    this.#alerted = { at: monotonic(), overdue }
    const value = [
      `${overdue === 1 ? '1 pin has' : `${overdue} pins have`} been under-replicated for the grace period`,
      ...counts.unavailable > 0 ? [`Pins without an online holder: ${counts.unavailable}`] : [],
      ...this.#caveats().includes('isolated') ? ['No other server is online, so this peer may be cut off'] : [],
      'Run "ipfs-cluster-ctl health replication" on this peer'
    ].join('. ')
    log.warn(value)
    monitor.raise({ peer: self, name: 'replication', value })
  }
}
