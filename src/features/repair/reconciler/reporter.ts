/** Reports the health of pins when no reconciler is active. Scans the pinset only if the result may have changed. */
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { AbortOptions } from '../../../base/component.ts'
import type { StatusRequests } from '../../../cluster/holders/holder-status.ts'
import { restAfter, type Timing } from '../../../cluster/holders/timing.ts'
import { ClusterView } from './cluster-view.ts'
import type { Findings } from './health.ts'
import type { PinReplication, ReplicationReport, ReplicationState } from './report.ts'
import { type ScanHost, Scanner } from './scanner.ts'

export type ReporterFindings = Findings & Pick<ReplicationReport, 'basis'>

interface Scan {
  readonly findings: ReporterFindings
  /**
   * A summary of the pinset and the peers, used to skip a scan if nothing has changed. Undefined if a holder reported a
   * problem.
   */
  readonly inputs: string | undefined
  readonly presence: string
  readonly scannedAt: number
  readonly endedAt: number
  /** The time after `endedAt` in which no other scan starts. */
  readonly rest: number
}

export class Reporter {
  readonly #host: ScanHost
  readonly #requests: StatusRequests | undefined
  readonly #timing: Timing
  readonly #signal: AbortSignal
  readonly #view: ClusterView
  readonly #scanner: Scanner
  #last: Scan | undefined
  readonly #tasks = new TaskGroup()

  /**
   * Scans are shared between callers, so a caller cannot abort one: only `signal` does. Without `requests`, the holders
   * are not queried, and scans rely on pings alone.
   */
  constructor (host: ScanHost, timing: Timing, signal: AbortSignal, requests?: StatusRequests) {
    this.#host = host
    this.#requests = requests
    this.#timing = timing
    this.#signal = signal
    this.#view = new ClusterView(host, timing)
    this.#scanner = new Scanner(host, this.#view, timing)
  }

  /** True if the last scan found a pin with allocations. */
  get hasAllocations (): boolean {
    return this.#view.total > 0
  }

  /**
   * Returns the findings, and scans first if they may be outdated. A holder that goes down or comes back always makes
   * the findings outdated. Other changes are ignored until the findings are `maxAge` ms old.
   */
  async findings (maxAge = 0): Promise<ReporterFindings> {
    if (!this.#tasks.isRunning('scan') && this.#last !== undefined && !this.#isDue(this.#last, maxAge)) {
      return this.#last.findings
    }
    return await this.#tasks.singleFlight('scan', async () => await this.#scan())
  }

  async *list (state: ReplicationState, options: AbortOptions): AsyncGenerator<PinReplication> {
    if ((this.#last?.findings ?? await this.findings()).counts[state] > 0) yield* this.#scanner.list(state, options)
  }

  /** Resolves when no scan is running. */
  async idle (): Promise<void> {
    await this.#tasks.idle()
  }

  #isDue ({ presence, endedAt, rest }: Scan, maxAge: number): boolean {
    const age = this.#host.monotonic() - endedAt
    return age >= rest && (age >= maxAge || presence !== this.#presence())
  }

  async #scan (): Promise<ReporterFindings> {
    const [view, last, options] = [this.#view, this.#last, { signal: this.#signal }]
    const started = this.#host.monotonic()
    const version = this.#host.pinsetVersion()
    await view.poll(this.#requests, options)
    // Fall back to pings if most servers refuse status requests, as they do for an untrusted peer such as a follower.
    const requests = view.isMostlyRefused() ? undefined : this.#requests
    if (requests !== this.#requests) await view.poll(undefined, options)
    const basis = requests === undefined ? 'pings' : 'statuses'
    const inputsOf = (): string | undefined =>
      view.statuses.hasProblems ? undefined : [version, basis, view.summary()].join(' ')
    const isSame = last?.inputs !== undefined && last.inputs === inputsOf()
      && last.findings.overdue === last.findings.counts.under_replicated
      && (requests === undefined || started - last.scannedAt < this.#timing.grace)
    const scanStart = this.#host.monotonic()
    const findings = isSame
      ? { ...last.findings, ...requests && { scannedAt: this.#host.clock.now() } }
      : { ...(await this.#scanner.scan({ ...options, requests })).findings, basis } as const
    const endedAt = this.#host.monotonic()
    this.#last = {
      findings,
      inputs: inputsOf(),
      presence: this.#presence(),
      scannedAt: isSame ? last.scannedAt : started,
      endedAt,
      rest: restAfter(endedAt - scanStart)
    }
    return findings
  }

  #presence (): string {
    this.#view.refresh()
    return this.#view.summary()
  }
}
