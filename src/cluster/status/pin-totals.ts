/** Adds the DAG's total size to pin progress events, if the root block declares that size. */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { AbortOptions } from '../../base/component.ts'
import { dagSize } from '../../content/ipfs/dag/dag-size.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { PinProgress } from '../tracker/tracker.ts'

/** Maximum number of cached totals. */
const maxKnown = 1000

export interface PinTotalsComponents {
  readonly connector: Pick<IpfsConnector, 'blockGetLocal'>
  /** Runs a background task owned by the peer. */
  readonly spawn: (name: string, work: (options: AbortOptions) => Promise<void>) => void
}

export class PinTotals {
  readonly #components: PinTotalsComponents
  /**
   * The total DAG size in bytes for each CID. The value is undefined while the root block is being read, or if that
   * block declares no size.
   */
  readonly #totals = new LruMap<string, number | undefined>(maxKnown)

  constructor (components: PinTotalsComponents) {
    this.#components = components
  }

  /** Returns the progress with `totalBytes` added, once that is known. */
  complete (progress: PinProgress): PinProgress {
    if (progress.bytes === undefined) return progress
    const key = progress.cid.toString()
    if (!this.#totals.has(key)) this.#readTotal(progress.cid, key)
    const totalBytes = this.#totals.get(key)
    return totalBytes === undefined ? progress : { ...progress, totalBytes }
  }

  /** Drops the cached total of a pin that is no longer in progress. */
  forget (cid: CID): void {
    this.#totals.delete(cid.toString())
  }

  #readTotal (cid: CID, key: string): void {
    this.#totals.set(key, undefined)
    this.#components.spawn('root block read', async (options) => {
      // Ignore read errors, because the total is optional in progress events.
      const root = await this.#components.connector.blockGetLocal(cid, options).catch(() => undefined)
      if (!this.#totals.has(key)) return
      // The root block is not stored yet. Clear the entry so that the next progress event reads it again.
      if (root === undefined) this.#totals.delete(key)
      else this.#totals.set(key, dagSize(cid, root))
    })
  }
}
