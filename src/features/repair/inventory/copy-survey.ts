/** Finds out which holders have the content of each pin, with one listing per holder and no request per pin. */
import type { AbortOptions } from '../../../base/component.ts'
import type { StatusRequests } from '../../../cluster/holders/holder-status.ts'
import type { Timing } from '../../../cluster/holders/timing.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { ClusterView } from '../reconciler/cluster-view.ts'
import type { ReconcilerHost, ReportHost } from '../reconciler/host.ts'

export type SurveyHost = ReportHost & StatusRequests & Pick<ReconcilerHost, 'audit' | 'isAccepted'>

/** The number of pins per survey whose copies are checked individually. The others keep their known problems. */
const maxChecks = 5000

export class CopySurvey {
  readonly view: ClusterView
  readonly #host: SurveyHost
  #checksLeft = 0

  constructor (host: SurveyHost, timing: Timing) {
    this.#host = host
    this.view = new ClusterView({ ...host, doubtsOldPins: true }, timing)
  }

  /** True if the next survey may differ even though the pinset and the peers stay the same. */
  get isChanging (): boolean {
    const { hasProblems, failures } = this.view.statuses
    return hasProblems || [...failures.values()].includes('silent')
  }

  /** Starts a survey by asking the holders for the pins that they lack. */
  async begin (options: AbortOptions): Promise<void> {
    this.#checksLeft = maxChecks
    await this.view.poll(this.#host, options)
  }

  /** Ends a survey that has seen every pin. */
  end (): void {
    this.view.statuses.sweep()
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
    const { statuses, loads } = this.view
    const replicas: Array<{ pin: PinJson, peer: string }> = []
    for (const pin of pins) {
      for (const peer of this.view.allHoldersOf(pin)) {
        // The next survey also polls the tabs and unadmitted peers that hold pins.
        loads.set(peer, 1)
        if (isNew(pin, peer) && statuses.problemsOf(pin.cid)?.has(peer) !== true) {
          statuses.note(pin.cid, peer, 'fetching')
        }
      }
      if (!this.view.visit(pin) || this.#checksLeft === 0) continue
      const peers = [...statuses.problemsOf(pin.cid)?.keys() ?? []].filter((peer) => this.view.problemOf(peer) === null)
      if (peers.length > 0) this.#checksLeft--
      for (const peer of peers) replicas.push({ pin, peer })
    }
    if (replicas.length > 0) await statuses.check(this.#host, replicas, options)
  }
}
