/** Reports the problems of the periodic replication check in the log, and as the monitor's alert `replication`. */
import { monotonicTime } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import type { Timing } from '../../cluster/holders/timing.ts'
import { items as files, problemText } from '../../model/problem.ts'
import { copySources, repairOff } from './problems.ts'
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
  warnWithoutRepair (report: ReplicationReport, hasAllocations: boolean): void {
    const [problem] = repairOff.find({ report, files, hasAllocations })
    if (this.#hasWarned || problem === undefined) return
    this.#hasWarned = true
    this.#components.log.warn(problemText(problem))
  }

  /**
   * Raises the alert when pins become overdue or reappear. Repeats it daily, or after a grace period if there are more
   * such pins.
   */
  alert (report: ReplicationReport): void {
    const { overdue, counts } = report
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
    const value = copySources.flatMap(({ find }) => find({ report, files })).map(problemText).join('. ')
    log.warn(value)
    monitor.raise({ peer: self, name: 'replication', value })
  }
}
