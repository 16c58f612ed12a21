/** Reports the health of pins from pings alone, and scans the pinset only when the result can have changed. */
import type { AbortOptions } from '../component.ts'
import { ClusterView } from './cluster-view.ts'
import { healthyCount } from './health.ts'
import type { PeerPresence, ReportHost } from './host.ts'
import type { PinReplication, ReplicationState } from './report.ts'
import { Scanner, type ScanResult } from './scanner.ts'
import type { Timing } from './timing.ts'

export interface ReporterHost extends ReportHost {
  /** Returns a value that changes whenever the pinset does. */
  pinsetVersion: () => string
}

export type Findings = ScanResult['report'] & {
  /** The offline peers that pins depend on, with the number of pins allocated to each. */
  readonly offline: ReadonlyMap<string, number>
}

interface Scan {
  readonly findings: Findings
  readonly pinsetVersion: string
  readonly presence: string
  readonly endedAt: number
  /** The time after `endedAt` in which no other scan starts. */
  readonly rest: number
}

/** A scan is followed by a pause of this many times its duration, so that scans take at most a tenth of the time. */
const restFactor = 9
/** The longest pause, in ms. A scan can appear slow because the process was suspended. */
const maxRest = 60_000

export class Reporter {
  readonly #host: ReporterHost
  readonly #signal: AbortSignal
  readonly #view: ClusterView
  readonly #scanner: Scanner
  #last: Scan | undefined
  #running: Promise<Findings> | undefined

  /** Scans are shared between callers, so only `signal` aborts them. */
  constructor (host: ReporterHost, timing: Timing, signal: AbortSignal) {
    this.#host = host
    this.#signal = signal
    this.#view = new ClusterView(host, timing)
    this.#scanner = new Scanner(host, this.#view, timing)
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
    if ((await this.findings()).counts[state] === 0) return
    for await (const { pin, replicas } of this.#scanner.list(state, options)) {
      yield {
        cid: pin.cid,
        name: pin.name,
        healthy: healthyCount(replicas),
        minimum: this.#view.minimumOf(pin),
        offline: replicas.filter((replica) => replica.state !== 'healthy').map(({ peer }) => peer)
      }
    }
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
    const { report } = await this.#scanner.scan({ signal: this.#signal })
    const peers = [...this.#view.peers.values()]
    const offline = this.#offlineOf(peers).map((peer) => [peer, this.#view.loads.get(peer) ?? 0] as const)
    const findings = { ...report, offline: new Map(offline) }
    const endedAt = this.#host.monotonic()
    const rest = Math.min(maxRest, restFactor * (endedAt - started))
    this.#last = { findings, pinsetVersion, presence: this.#presenceOf(peers), endedAt, rest }
    return findings
  }

  /** Returns the offline holders. Pins with factor -1 depend on the other servers only if fewer than two are online. */
  #offlineOf (peers: readonly PeerPresence[]): readonly string[] {
    const online = new Set(peers.filter((peer) => peer.online).map(({ id }) => id))
    const servers = peers.filter(({ light }) => !light).map(({ id }) => id)
    const needed = servers.filter((id) => online.has(id)).length < 2 ? servers : []
    return [...new Set([...this.#view.loads.keys(), ...needed])].filter((id) => !online.has(id))
  }

  /** Summarizes the peers as far as they affect the findings. Tabs and followers that come and go mostly do not. */
  #presenceOf (peers: readonly PeerPresence[]): string {
    const servers = peers.filter(({ light, online }) => online && !light).length
    return [Math.min(2, servers), ...this.#offlineOf(peers).toSorted()].join()
  }
}
