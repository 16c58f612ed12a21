/**
 * Makes a holder fetch the newest version of a name before its older ones. A holder that has missed many versions could
 * otherwise fill up with those that retention will remove, and then lack the space for the one that it must confirm.
 */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { AbortOptions, Clock } from '../../base/component.ts'
import { versionOf } from '../../content/versions/record.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { belongsToName } from '../../model/pin/versions.ts'
import type { Operations } from './operations.ts'

const maxNames = 10_000
const pollInterval = 250

export class NewestFirst {
  readonly #operations: Operations
  readonly #clock: Clock
  /** The newest version that was queued, by pin name. */
  readonly #newest = new LruMap<string, { readonly cid: CID, readonly number: number }>(maxNames)

  constructor ({ operations, clock }: { readonly operations: Operations, readonly clock: Clock }) {
    this.#operations = operations
    this.#clock = clock
  }

  queued (pin: Pin): void {
    const number = belongsToName(pin) ? versionOf(pin)?.number : undefined
    if (number !== undefined && number > (this.#newest.get(pin.name)?.number ?? -1)) {
      this.#newest.set(pin.name, { cid: pin.cid, number })
    }
  }

  /** Waits while a newer version is queued or being fetched. It does not wait for one that has failed. */
  async turnOf ({ name, cid }: Pin, options: AbortOptions): Promise<void> {
    for (;;) {
      const newest = this.#newest.get(name)?.cid
      if (newest === undefined || newest.equals(cid)) return
      const operation = this.#operations.get(newest)
      if (operation?.type !== 'pin' || operation.error !== '' || operation.deferred === true) return
      this.#operations.promote(newest)
      await this.#clock.sleep(pollInterval, options)
    }
  }
}
