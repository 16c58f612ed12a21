/** Finds out which holders have the content of each pin, with one listing per holder and no request per pin. */
import type { AbortOptions } from '../../component.ts'
import type { PinJson } from '../../pin/pin-json.ts'
import { ClusterView } from '../cluster-view.ts'
import type { PeerPresence, ReconcilerHost, ReportHost, StatusRequests } from '../host.ts'
import type { Timing } from '../timing.ts'
import { assess, type Assessment } from './assessment.ts'
import type { InventoryPeer, MissingReason } from './report.ts'

export interface SurveyPeer extends PeerPresence {
  /** True if this peer has just started, and has not received a ping from that one yet. */
  readonly awaited: boolean
  /** True for a server with a storage budget, which holds only some of the pins with factor -1. */
  readonly partial: boolean
}

export interface SurveyHost
  extends ReportHost<SurveyPeer>, StatusRequests, Pick<ReconcilerHost, 'audit' | 'isAccepted'>
{
  /** Returns true while this peer has not run long enough to know all other peers. */
  readonly isStarting: () => boolean
}

/** The number of pins per survey whose copies are checked individually. The others keep their known problems. */
const maxChecks = 5000

export class CopySurvey {
  readonly #host: SurveyHost
  readonly #view: ClusterView<SurveyPeer>
  /** The assessments of this survey, by their key and by the minimum and allocations of pins without problems. */
  readonly #assessments = new Map<string, Assessment>()
  #servers: readonly string[] = []
  #polled: ReadonlySet<string> = new Set()
  #checksLeft = 0

  constructor (host: SurveyHost, timing: Timing) {
    this.#host = host
    this.#view = new ClusterView(host, timing)
  }

  /** True if the next survey may differ even though the pinset and the peers stay the same. */
  get isChanging (): boolean {
    const { hasProblems, failures } = this.#view.statuses
    return hasProblems || [...failures.values()].includes('silent')
  }

  /** Starts a survey by asking the holders for the pins that they lack. */
  async begin (options: AbortOptions): Promise<void> {
    const view = this.#view
    view.refresh()
    this.#polled = new Set(view.polled())
    this.#servers = view.servers.filter((peer) => view.peers.get(peer)?.partial !== true)
    this.#assessments.clear()
    this.#checksLeft = maxChecks
    await view.statuses.poll(this.#host, [...this.#polled], options)
  }

  /** Ends a survey that has seen every pin. */
  end (): void {
    this.#view.statuses.sweep()
  }

  /**
   * Checks the copies that the listings of the holders cannot vouch for: those that had a problem before, and those for
   * which `isNew` returns true, because a holder that has not received a pin does not list it as missing.
   */
  async confirm (
    pins: readonly PinJson[],
    isNew: (pin: PinJson, peer: string) => boolean,
    options: AbortOptions
  ): Promise<void> {
    const { statuses, loads } = this.#view
    const replicas: Array<{ pin: PinJson, peer: string }> = []
    for (const pin of pins) {
      for (const peer of this.#holdersOf(pin)) {
        // The next survey also polls the tabs and unadmitted peers that hold pins.
        loads.set(peer, 1)
        if (isNew(pin, peer) && statuses.problemsOf(pin.cid)?.has(peer) !== true) {
          statuses.note(pin.cid, peer, 'fetching')
        }
      }
      if (!statuses.visit(pin) || this.#checksLeft === 0) continue
      const peers = [...statuses.problemsOf(pin.cid)?.keys() ?? []].filter((peer) => this.problemOf(peer) === null)
      if (peers.length > 0) this.#checksLeft--
      for (const peer of peers) replicas.push({ pin, peer })
    }
    if (replicas.length > 0) await statuses.check(this.#host, replicas, options)
  }

  assess (pin: PinJson): Assessment {
    const isOrdinary = this.#view.statuses.problemsOf(pin.cid) === undefined && this.#host.audit === undefined
    const layout = `${pin.replication_factor_min}/${pin.allocations?.join() ?? ''}`
    const known = isOrdinary ? this.#assessments.get(layout) : undefined
    if (known !== undefined) return known
    const made = this.#assess(pin)
    const assessment = this.#assessments.get(made.key) ?? made
    this.#assessments.set(isOrdinary ? layout : made.key, assessment)
    return assessment
  }

  /** Returns the reason why no copy of a peer counts, or null if it responds. */
  problemOf (peer: string): InventoryPeer['problem'] {
    const view = this.#view
    if (!view.isOnline(peer)) return view.peers.get(peer)?.awaited ?? this.#host.isStarting() ? 'unverified' : 'offline'
    if (!view.isUp(peer)) return 'unresponsive'
    return view.statuses.failures.has(peer) || !this.#polled.has(peer) ? 'unverified' : null
  }

  #holdersOf ({ replication_factor_min: min, allocations }: PinJson): readonly string[] {
    return min < 0 ? this.#servers : allocations ?? []
  }

  #assess (pin: PinJson): Assessment {
    const isEverywhere = pin.replication_factor_min < 0
    const minimum = isEverywhere ? Math.min(2, this.#servers.length) : pin.replication_factor_min
    const made = assess(minimum, [...new Set(this.#holdersOf(pin))], (peer) => this.#reasonOf(pin.cid, peer))
    const mayBeOnPartialPeer = isEverywhere && made.state === 'unavailable'
      && [...this.#view.peers.values()].some(({ partial, online }) => partial && online)
    return mayBeOnPartialPeer ? { ...made, key: `${made.key}?`, state: 'unknown' } : made
  }

  #reasonOf (cid: string, peer: string): MissingReason | undefined {
    const kind = this.#view.statuses.problemsOf(cid)?.get(peer)?.kind
    return this.problemOf(peer)
      ?? (this.#host.audit?.(peer, cid) === 'failed' ? 'error' : kind === 'outdated' ? undefined : kind)
  }
}
