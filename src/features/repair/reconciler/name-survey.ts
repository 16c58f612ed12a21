/**
 * Collects the holders of each published name, and the size of its current version, during a scan. Stores nothing for
 * pins that are not versions.
 */
import { currentFirst } from '../../../content/versions/history.ts'
import type { NameVersion } from '../../../content/versions/names.ts'
import { versionOf } from '../../../content/versions/record.ts'
import { VersionHolders } from '../../../content/versions/version-holders.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { belongsToName } from '../../../model/pin/versions.ts'
import type { NameDemand } from './plan.ts'
import type { StatusLog } from './status-log.ts'

export class NameSurvey {
  readonly #statuses: StatusLog
  readonly #holders = new VersionHolders()
  /** The current version by pin name. It is undefined if no pin of the name has a record that this release can read. */
  readonly #current = new Map<string, NameVersion | undefined>()

  constructor (statuses: StatusLog) {
    this.#statuses = statuses
  }

  visit (chunk: readonly PinJson[]): void {
    for (const pin of chunk.filter(belongsToName)) {
      const versions = [this.#current.get(pin.name), versionOf(pin)].filter((each) => each !== undefined)
      this.#current.set(pin.name, versions.sort(currentFirst)[0])
      this.allocate(pin, pin.allocations ?? [])
    }
  }

  /**
   * Records the peers that a version is allocated to. Peers that have failed to store it are left out, so that they are
   * not preferred for the other versions of the name.
   */
  allocate (pin: PinJson, peers: readonly string[]): void {
    const problems = this.#statuses.problemsOf(pin.cid)
    this.#holders.set(pin, peers.filter((peer) => problems?.get(peer)?.hasFailed !== true))
  }

  demandOf (pin: PinJson): NameDemand | undefined {
    const affinity = this.#holders.affinityOf(pin)
    return affinity && { affinity, size: this.#current.get(pin.name)?.size }
  }

  /** Yields, for each published name, the size of its current version and the peers that hold any of its versions. */
  *all (): Generator<{ readonly size: number | undefined, readonly holders: readonly string[] }> {
    for (const [name, current] of this.#current) yield { size: current?.size, holders: this.#holders.of(name) }
  }
}
