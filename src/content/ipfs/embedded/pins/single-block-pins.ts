/**
 * Pins many small files at once. Pinned one by one, each would occupy a worker of the tracker for a network round trip.
 */
import type { CID } from 'multiformats/cid'
import { abortWith, withTimeout } from '../../../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../../../base/component.ts'
import type { FetchOptions } from '../../../../model/blocks/block-exchange.ts'
import type { MemberBlocks } from '../../../../model/blocks/block-sources.ts'
import { isSupportedCodec, linksOf } from '../../../../model/blocks/block.ts'
import { isStorageFull } from '../../../../model/blocks/errors.ts'
import type { Pin } from '../../../../model/pin/pin.ts'
import type { HeliaBackend } from '../backend.ts'
import type { Leaf, Pinner } from './pinner.ts'

export interface SingleBlockComponents {
  readonly pinner: Pinner
  readonly members: MemberBlocks | undefined
  readonly backend: Pick<HeliaBackend, 'cache'>
  readonly getLocal: (cid: CID) => Promise<Uint8Array | undefined>
  /** Returns true for a pin that is known not to fit in the store. */
  readonly isRefused: (cid: CID) => boolean
  readonly clock: Clock
}

/**
 * How long the fetches of one batch may go without progress, in ms. The batch needs its own timeout, because the
 * tracker cannot detect that it has stalled.
 */
const timeLimit = 10_000

/**
 * Limits for the root blocks that one batch holds in memory, in bytes. The number of pins in a batch is chosen so that
 * their roots probably add up to `target`. If they exceed `max`, the remaining pins are left to their own attempts.
 */
const batchBytes = { target: 4 * 2 ** 20, max: 16 * 2 ** 20 } as const

export class SingleBlockPins {
  /** The mean size of the roots in the last batch. */
  #rootSize = 131_072

  /**
   * Fetches and pins the pins that consist of a single block, and returns for each pin whether it was pinned. Implements
   * `IpfsConnector.pinSingleBlocks`.
   */
  async pin (
    components: SingleBlockComponents,
    pins: readonly Pin[],
    options: AbortOptions
  ): Promise<readonly boolean[]> {
    const results: boolean[] = []
    while (results.length < pins.length) {
      const batch = pins.slice(results.length, results.length + Math.ceil(batchBytes.target / this.#rootSize))
      const leaves = await this.#fetch(components, batch, options)
      try {
        await components.pinner.pinLeaves(leaves.filter((leaf) => leaf !== undefined))
      } catch (error) {
        if (isStorageFull(error)) return pins.map((_, at) => results[at] === true)
        throw error
      }
      results.push(...leaves.map((leaf) => leaf !== undefined))
    }
    return results
  }

  async #fetch (
    components: SingleBlockComponents,
    pins: readonly Pin[],
    outer: AbortOptions
  ): Promise<ReadonlyArray<Leaf | undefined>> {
    let [count, bytes] = [0, 0]
    const leaves = await withTimeout(components.clock, timeLimit, outer, async (options, onBytes) => {
      const full = new AbortController()
      const unlink = abortWith(full, options.signal)
      const results = await Promise.allSettled(pins.map(async (pin) => {
        const leaf = await leafOf(components, pin, { signal: full.signal, onBytes })
        if (leaf === undefined || full.signal.aborted) return undefined
        count++
        if ((bytes += leaf.bytes.length) >= batchBytes.max) full.abort(new Error('the batch is full'))
        return leaf
      }))
      unlink()
      options.signal.throwIfAborted()
      return results.map((result) => result.status === 'fulfilled' ? result.value : undefined)
    })
    if (count > 0) this.#rootSize = Math.max(1, bytes / count)
    return leaves
  }
}

/** Returns the root block of a new pin, if it has no links and is available now. */
async function leafOf (
  { pinner, members, backend, getLocal, isRefused }: SingleBlockComponents,
  { cid, allocations: from }: Pin,
  options: FetchOptions
): Promise<Leaf | undefined> {
  if (!isSupportedCodec(cid) || isRefused(cid) || await pinner.isRecorded(cid)) return undefined
  const local = await getLocal(cid)
  const bytes = local ?? await members?.fetchNow(cid, { ...options, from })
  if (bytes === undefined) return undefined
  if (linksOf(cid, bytes).length === 0) return { cid, bytes, isLocal: local !== undefined }
  // Keep the block for the pin's own attempt.
  if (local === undefined) await backend.cache({ cid, bytes }, options)
  return undefined
}
