/** Reports the health of pins from pings alone, and scans the pinset only when the result can have changed. */
import type { AbortOptions } from '../component.ts'
import { ClusterView } from './cluster-view.ts'
import type { Findings } from './health.ts'
import type { PeerPresence } from './host.ts'
import type { PinReplication, ReplicationState } from './report.ts'
import { type ScanHost, Scanner } from './scanner.ts'
import { restAfter, type Timing } from './timing.ts'

interface Scan {
  readonly findings: Findings
  readonly pinsetVersion: string
  readonly presence: string
  readonly endedAt: number
  /** The time after `endedAt` in which no other scan starts. */
  readonly rest: number
}

export class Reporter {
  readonly #host: ScanHost
  readonly #signal: AbortSignal
  readonly #view: ClusterView
  readonly #scanner: Scanner
  #last: Scan | undefined
  #running: Promise<Findings> | undefined

  /** Scans are shared between callers, so only `signal` aborts them. */
  constructor (host: ScanHost, timing: Timing, signal: AbortSignal) {
    this.#host = host
    this.#signal = signal
    this.#view = new ClusterView(host, timing)
    this.#scanner = new Scanner(host, this.#view, timing)
  }

  /** True if the last scan found a pin with allocations. */
  get hasAllocations (): boolean {
    return this.#view.total > 0
  }

  /**
   * Returns the findings, after a scan if they may be outdated. A change of the online holders always outdates them.
   * Other changes are ignored until the findings are `maxAge` ms old.
   */
  async findings (maxAge = 0): Promise<Findings> {
    if (this.#running === undefined && this.#last !== undefined && !this.#isDue(this.#last, maxAge)) {
      return this.#last.findings
    }
    return await (this.#running ??= this.#scan().finally(() => {
      this.#running = undefined
    }))
  }

  async *list (state: ReplicationState, options: AbortOptions): AsyncGenerator<PinReplication> {
    if ((await this.findings()).counts[state] > 0) yield* this.#scanner.list(state, options)
  }

  /** Resolves when no scan is running. */
  async idle (): Promise<void> {
    await Promise.allSettled([this.#running])
  }

  #isDue ({ findings, pinsetVersion, presence, endedAt, rest }: Scan, maxAge: number): boolean {
    const age = this.#host.monotonic() - endedAt
    if (age < rest) return false
    if (presence !== this.#presenceOf(this.#host.peers())) return true
    const mayBecomeOverdue = findings.overdue < findings.counts.under_replicated
    return age >= maxAge && (mayBecomeOverdue || pinsetVersion !== this.#host.pinsetVersion())
  }

  async #scan (): Promise<Findings> {
    const started = this.#host.monotonic()
    const pinsetVersion = this.#host.pinsetVersion()
    this.#view.refresh()
    const { findings } = await this.#scanner.scan({ signal: this.#signal })
    const peers = [...this.#view.peers.values()]
    const endedAt = this.#host.monotonic()
    const rest = restAfter(endedAt - started)
    this.#last = { findings, pinsetVersion, presence: this.#presenceOf(peers), endedAt, rest }
    return findings
  }

  /** Summarizes the peers as far as they affect the findings. Tabs and followers that come and go mostly do not. */
  #presenceOf (peers: readonly PeerPresence[]): string {
    const online = new Set(peers.filter((peer) => peer.online).map(({ id }) => id))
    const servers = peers.filter(({ light }) => !light).map(({ id }) => id)
    const offline = this.#view.offline((id) => online.has(id), servers)
    return [Math.min(2, servers.filter((id) => online.has(id)).length), ...offline.toSorted()].join()
  }
}
