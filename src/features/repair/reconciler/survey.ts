/**
 * Polls the holders and scans the pinset, but only if the result may have changed. The replication report and the
 * inventory share its view of the cluster and its scans. An active reconciler gathers its own evidence.
 */
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { AbortOptions } from '../../../base/component.ts'
import type { StatusRequests } from '../../../cluster/holders/holder-status.ts'
import { restAfter, type Timing } from '../../../cluster/holders/timing.ts'
import { ClusterView } from './cluster-view.ts'
import type { Findings } from './health.ts'
import type { PinReplication, ReplicationState } from './report.ts'
import { type ScanHost, Scanner, type ScanObserver } from './scanner.ts'

export type SurveyHost = ScanHost & {
  /** Returns the number of pins that have failed on this peer. */
  readonly pinErrors?: () => number
}

export interface SurveyTable extends ScanObserver {
  /** False if the table needs another scan, even though nothing has changed. */
  readonly isSettled: boolean
}

interface Result {
  /** Undefined if the pinset was not scanned, because the holders refuse requests and no table needs it. */
  readonly findings: Findings | undefined
  readonly isRefused: boolean
  readonly isRoutine: boolean
  /** The pinset's version and the peers. Undefined if the next scan may differ even though they stay the same. */
  readonly inputs: string | undefined
  readonly presence: string
  readonly changes: string
  /** When the holders were asked, in Unix ms. The other times are monotonic. */
  readonly polledAt: number
  readonly scannedAt: number
  readonly endedAt: number
  readonly pollTime: number
  readonly scanTime: number
}

/** The age in ms at which the holders are asked again for a table, even if nothing is known to have changed. */
export const maxTableAge = 30_000

export class Survey {
  readonly view: ClusterView
  readonly #host: SurveyHost
  readonly #requests: StatusRequests | undefined
  readonly #timing: Timing
  readonly #signal: AbortSignal
  readonly #scanner: Scanner
  readonly #tasks = new TaskGroup()
  #last: Result | undefined
  #routineAt = -Infinity
  /** The table that each scan updates. */
  #table: SurveyTable | undefined
  /** The table that the last scan has updated. */
  #filled: SurveyTable | undefined

  /**
   * Scans are shared between callers, so a caller cannot abort one: only `signal` does. Without `requests`, the holders
   * are not queried, and scans rely on pings alone.
   */
  constructor (host: SurveyHost, timing: Timing, signal: AbortSignal, requests?: StatusRequests) {
    this.#host = host
    this.#requests = requests
    this.#timing = timing
    this.#signal = signal
    this.view = new ClusterView(host, timing)
    this.#scanner = new Scanner(host, this.view, timing)
  }

  /** When the holders were last asked for the table, in Unix ms. Undefined until it is filled, and after a failure. */
  get filledAt (): number | undefined {
    return this.#filled === undefined ? undefined : this.#last?.polledAt
  }

  /**
   * Returns the findings, or undefined if most servers refuse this peer's requests. A holder that goes down or comes
   * back causes a new scan, once the rest after the last one has ended. Other changes are ignored until the findings are
   * `maxAge` ms old.
   */
  async findings (maxAge: number): Promise<Findings | undefined> {
    const last = this.#idleResult()
    const now = this.#host.monotonic()
    const isDue = ({ isRoutine, endedAt, scanTime, presence }: Result): boolean =>
      (!isRoutine && now - this.#routineAt >= this.#timing.scan)
      || (now - endedAt >= restAfter(scanTime) && (now - endedAt >= maxAge || presence !== this.#presence()))
    const { findings, isRefused } = last === undefined || isDue(last) ? await this.#run(true) : last
    return isRefused ? undefined : findings
  }

  /** Brings a table up to date. Later scans update it too, until `dropTable` is called. */
  async fill (table: SurveyTable): Promise<void> {
    this.#table = table
    const last = this.#idleResult()
    if (last !== undefined && this.#filled === table && !this.#isTableDue(last)) return
    await this.#run(false)
    // The scan may have started before the table was set.
    if (this.#filled !== table) await this.#run(false)
  }

  dropTable (): void {
    this.#table = this.#filled = undefined
  }

  async *list (state: ReplicationState, options: AbortOptions): AsyncGenerator<PinReplication> {
    if (this.#last?.findings?.counts[state] !== 0) yield* this.#scanner.list(state, options)
  }

  /** Resolves when no scan is running. */
  async idle (): Promise<void> {
    await this.#tasks.idle()
  }

  #idleResult (): Result | undefined {
    return this.#tasks.isRunning('scan') ? undefined : this.#last
  }

  #isTableDue ({ endedAt, pollTime, scanTime, presence, changes }: Result): boolean {
    const age = this.#host.monotonic() - endedAt
    if (age < Math.min(maxTableAge, restAfter(pollTime + scanTime))) return false
    const { hasProblems, failures } = this.view.statuses
    return age >= maxTableAge || hasProblems || [...failures.values()].includes('silent')
      || changes !== this.#changes() || presence !== this.#presence()
  }

  async #run (isRoutine: boolean): Promise<Result> {
    return await this.#tasks.singleFlight('scan', async () => {
      try {
        return this.#last = await this.#scan(isRoutine)
      } catch (error) {
        // Later requests must fail too, instead of being served from an old scan.
        this.#last = this.#filled = undefined
        throw error
      }
    })
  }

  async #scan (isRoutine: boolean): Promise<Result> {
    const [host, view, last, requests, table] = [this.#host, this.view, this.#last, this.#requests, this.#table]
    const options = { signal: this.#signal }
    const [polledAt, started, version, changes] = [
      host.clock.now(),
      host.monotonic(),
      host.pinsetVersion(),
      this.#changes()
    ]
    if (isRoutine) this.#routineAt = started
    await view.poll(requests, options)
    const isRefused = requests !== undefined && view.isMostlyRefused()
    const peers = table === undefined ? '' : this.#servers()
    const inputsOf = (): string | undefined =>
      view.statuses.hasProblems || host.audit !== undefined ? undefined : [version, view.summary(), peers].join(' ')
    const known = last?.findings
    const isSame = last?.inputs !== undefined && last.inputs === inputsOf() && (last.isRoutine || !isRoutine)
      && known !== undefined && known.overdue === known.counts.under_replicated
      && (requests === undefined || started - last.scannedAt < this.#timing.grace)
      && (table === undefined || (table === this.#filled && table.isSettled))
    const pollTime = host.monotonic() - started
    const scan = isSame || (isRefused && table === undefined)
      ? undefined
      : await this.#scanner.scan({ ...options, requests, isRoutine, observer: table })
    if (this.#table === table) this.#filled = table
    return {
      findings: isSame ? { ...known, ...requests && { scannedAt: host.clock.now() } } : scan?.findings,
      isRefused,
      isRoutine: isSame ? last.isRoutine : isRoutine,
      inputs: inputsOf(),
      presence: view.summary() + peers,
      changes,
      polledAt,
      scannedAt: isSame ? last.scannedAt : started,
      endedAt: host.monotonic(),
      pollTime,
      scanTime: scan?.workTime ?? 0
    }
  }

  #changes (): string {
    return [this.#host.pinsetVersion(), this.#host.pinErrors?.()].join(' ')
  }

  #presence (): string {
    this.view.refresh()
    return this.view.summary() + (this.#table === undefined ? '' : this.#servers())
  }

  /** Describes every server, because a table also shows the copies beyond the minimum. */
  #servers (): string {
    const { peers, statuses: { failures, incomplete } } = this.view
    const servers = [...peers.values()].filter(({ light }) => !light)
    return JSON.stringify([servers, Array.from(failures, String).sort(), [...incomplete].sort()])
  }
}
