/** Reports the health of pins when no reconciler is active. */
import type { AbortOptions } from '../../../base/component.ts'
import type { Findings } from './health.ts'
import type { PinReplication, ReplicationReport, ReplicationState } from './report.ts'
import type { Survey } from './survey.ts'

export type ReporterFindings = Findings & Pick<ReplicationReport, 'basis'>

export class Reporter {
  readonly #byStatuses: Survey | undefined
  readonly #byPings: Survey
  /** The survey that supplied the last findings. */
  #used: Survey | undefined

  /**
   * `byPings` is used without `byStatuses`, and if most servers refuse its requests, as they do for an untrusted peer.
   */
  constructor (byStatuses: Survey | undefined, byPings: Survey) {
    this.#byStatuses = byStatuses
    this.#byPings = byPings
  }

  /** True if the last scan found a pin with allocations. */
  get hasAllocations (): boolean {
    return (this.#used?.view.total ?? 0) > 0
  }

  /** See `Survey.findings`. */
  async findings (maxAge = 0): Promise<ReporterFindings> {
    for (const [survey, basis] of [[this.#byStatuses, 'statuses'], [this.#byPings, 'pings']] as const) {
      const findings = await survey?.findings(maxAge)
      if (findings === undefined) continue
      this.#used = survey
      return { ...findings, basis }
    }
    throw new TypeError('a survey that relies on pings must not send requests')
  }

  async *list (state: ReplicationState, options: AbortOptions): AsyncGenerator<PinReplication> {
    if (this.#used === undefined) await this.findings()
    yield* this.#used?.list(state, options) ?? []
  }

  /** Resolves when no scan is running. */
  async idle (): Promise<void> {
    await Promise.all([this.#byStatuses?.idle(), this.#byPings.idle()])
  }
}
