/**
 * Pins many small files at once. Pinned one by one, each would occupy a worker of the tracker for a network round trip.
 */
import type { CID } from 'multiformats/cid'
import { withTimeout } from '../../../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../../../base/component.ts'
import type { FetchOptions } from '../../../../model/blocks/block-exchange.ts'
import type { MemberBlocks } from '../../../../model/blocks/block-sources.ts'
import { isSupportedCodec, linksOf } from '../../../../model/blocks/block.ts'
import type { Block } from '../../../../model/blocks/connector.ts'
import { isStorageFull } from '../../../../model/blocks/errors.ts'
import type { Pin } from '../../../../model/pin/pin.ts'
import type { HeliaBackend } from '../backend.ts'
import type { Pinner } from './pinner.ts'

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
 * Fetches and pins the pins that consist of a single block, and returns for each pin whether it was pinned. Implements
 * `IpfsConnector.pinSingleBlocks`.
 */
export async function pinSingleBlocks (
  components: SingleBlockComponents,
  pins: readonly Pin[],
  outer: AbortOptions
): Promise<readonly boolean[]> {
  const leaves = await withTimeout(components.clock, timeLimit, outer, async (options, onBytes) => {
    const results = await Promise.allSettled(
      pins.map(async (pin) => await leafOf(components, pin, { ...options, onBytes }))
    )
    options.signal.throwIfAborted()
    return results.map((result) => result.status === 'fulfilled' ? result.value : undefined)
  })
  try {
    await components.pinner.pinLeaves(leaves.filter((leaf) => leaf !== undefined))
  } catch (error) {
    if (isStorageFull(error)) return pins.map(() => false)
    throw error
  }
  return leaves.map((leaf) => leaf !== undefined)
}

/** Returns the root block of a new pin, if it has no links and is available now. */
async function leafOf (
  { pinner, members, backend, getLocal, isRefused }: SingleBlockComponents,
  { cid, allocations: from }: Pin,
  options: FetchOptions
): Promise<Block | undefined> {
  if (!isSupportedCodec(cid) || isRefused(cid) || await pinner.isRecorded(cid)) return undefined
  const local = await getLocal(cid)
  const bytes = local ?? await members?.fetchNow(cid, { ...options, from })
  if (bytes === undefined) return undefined
  if (linksOf(cid, bytes).length === 0) return { cid, bytes }
  // Keep the block for the pin's own attempt.
  if (local === undefined) await backend.cache({ cid, bytes }, options)
  return undefined
}
