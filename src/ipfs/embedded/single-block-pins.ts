/**
 * Pins many small files at once. Pinned one by one, each would occupy a worker of the tracker for a network round trip.
 */
import type { CID } from 'multiformats/cid'
import { withTimeout } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import type { Pin } from '../../pin/pin.ts'
import type { FetchOptions } from '../block-exchange.ts'
import { isSupportedCodec, linksOf } from '../block.ts'
import { isStorageFull } from '../errors.ts'
import type { Block } from '../ipfs.ts'
import { HeliaConnector } from './helia.ts'

/** How long the fetches of one call may go without progress, in ms. The tracker cannot tell whether a batch stalls. */
const timeLimit = 10_000

/** The embedded store with `IpfsConnector.pinSingleBlocks`. */
export class BatchingConnector extends HeliaConnector {
  readonly pinSingleBlocks = async (pins: readonly Pin[], outer: AbortOptions = {}): Promise<readonly boolean[]> => {
    const leaves = await withTimeout(this.clock, timeLimit, outer, async (options, onBytes) => {
      const results = await Promise.allSettled(
        pins.map(async (pin) => await this.#leafOf(pin, { ...options, onBytes }))
      )
      options.signal.throwIfAborted()
      return results.map((result) => result.status === 'fulfilled' ? result.value : undefined)
    })
    try {
      await this.pinner.pinLeaves(leaves.filter((leaf) => leaf !== undefined))
    } catch (error) {
      if (isStorageFull(error)) return pins.map(() => false)
      throw error
    }
    return leaves.map((leaf) => leaf !== undefined)
  }

  protected isBatchable (cid: CID): boolean {
    return isSupportedCodec(cid)
  }

  /** Returns the root block of a new pin, if it has no links and is available now. */
  async #leafOf ({ cid, allocations: from }: Pin, options: FetchOptions): Promise<Block | undefined> {
    if (!this.isBatchable(cid) || await this.pinner.isRecorded(cid)) return undefined
    const local = await this.blockGetLocal(cid)
    const bytes = local ?? await this.members?.fetchNow(cid, { ...options, from })
    if (bytes === undefined) return undefined
    if (linksOf(cid, bytes).length === 0) return { cid, bytes }
    // Keep the block for the pin's own attempt.
    if (local === undefined) await this.backend.cache({ cid, bytes }, options)
    return undefined
  }
}
