/** Logs the warnings of the periodic replication check, and raises the monitor's alert `replication`. */
import { monotonicTime } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import type { PeerContext } from '../../cluster/components.ts'
import type { Timing } from '../../cluster/holders/timing.ts'
import type { ReplicationReport } from './reconciler/report.ts'

type WarningComponents = Pick<PeerContext, 'self' | 'monitor' | 'log' | 'clock'>

export class ReplicationWarnings {
  readonly #components: WarningComponents
  readonly #timing: Timing
  #hasWarned = false
  /** The last alert, while pins are overdue or reappeared. */
  #alerted: { readonly at: number, readonly pins: number } | undefined

  constructor (components: WarningComponents, timing: Timing) {
    this.#components = components
    this.#timing = timing
  }

  /** Warns once per run that pins depend on single peers, and that no peer would replace them. */
  warnWithoutRepair ({ repair, reconciler }: ReplicationReport): void {
    if (this.#hasWarned || repair !== 'off' || reconciler !== undefined) return
    this.#hasWarned = true
    this.#components.log.warn(
      'repair is off: if a peer fails, the pins that are allocated to it keep one replica fewer. To replace lost replicas, run "pinswarm service replication enable" on the trusted servers'
    )
  }

  /**
   * Raises the alert when pins become overdue or reappear. Repeats it daily, or after a grace period if there are more
   * such pins.
   */
  alert ({ overdue, counts, caveats, reconciler }: ReplicationReport): void {
    const { self, monitor, log, clock } = this.#components
    const [last, now, pins] = [this.#alerted, monotonicTime(clock), overdue + counts.reappeared]
    if (pins === 0) {
      if (last === undefined || counts.under_replicated > 0) return
      log.info('all files have their minimum number of copies again')
      this.#alerted = undefined
      return
    }
    if (last !== undefined && now - last.at < this.#timing[pins > last.pins ? 'grace' : 'day']) return
    this.#alerted = { at: now, pins }
    const have = (count: number): string => plural(count, 'file has', 'files have')
    const value = [
      ...overdue > 0 ? [`${have(overdue)} been under-replicated for the grace period`] : [],
      ...counts.reappeared > 0 ? [`${have(counts.reappeared)} reappeared after a removal`] : [],
      ...(['unavailable', 'blocked', 'unverified'] as const).filter((state) => counts[state] > 0)
        .map((state) => `Files that are ${state}: ${counts[state]}`),
      ...reconciler === undefined && overdue > 0 ? ['No machine is repairing files'] : [],
      ...caveats.includes('isolated') ? ['No other server is online, so this machine may be cut off'] : [],
      'Run "pinswarm health replication" on this machine'
    ].join('. ')
    log.warn(value)
    monitor.raise({ peer: self, name: 'replication', value })
  }
}
