/**
 * Pins many small files at once. Pinned one by one, each would occupy a worker of the tracker for a network round trip.
 */
import { withTimeout } from '../../async/signals.ts'
import type { AbortOptions, Clock } from '../../component.ts'
import type { Pin } from '../../pin/pin.ts'
import { isSupportedCodec, linksOf } from '../block.ts'
import type { IpfsConnector } from '../ipfs.ts'
import type { HeliaConnector } from './helia.ts'
import type { MemberBlocks } from './remote-blocks.ts'

/** Time limit for one call, in ms. The tracker cannot tell whether a batch is making progress. */
const timeLimit = 10_000

interface Components {
  readonly connector: Pick<HeliaConnector, 'pin' | 'blockGetLocal' | 'backend'>
  readonly members: Pick<MemberBlocks, 'fetchNow'>
  readonly clock: Clock
}

/** Implements `IpfsConnector.pinSingleBlocks` for the embedded store. */
export function singleBlockPins (
  { connector, members, clock }: Components
): NonNullable<IpfsConnector['pinSingleBlocks']> {
  async function pinOne (pin: Pin, options: AbortOptions): Promise<boolean> {
    const { cid, allocations: from } = pin
    if (!isSupportedCodec(cid)) return false
    let bytes = await connector.blockGetLocal(cid)
    if (bytes === undefined) {
      bytes = await members.fetchNow(cid, { ...options, from })
      if (bytes === undefined) return false
      await connector.backend.cache({ cid, bytes }, options)
    }
    if (linksOf(cid, bytes).length > 0) return false
    await connector.pin(pin, options)
    return true
  }

  return async (pins, outer = {}) =>
    await withTimeout(clock, timeLimit, outer, async (options) => {
      // Wait for all of them, so that no pin completes after its caller has moved on.
      const results = await Promise.allSettled(pins.map(async (pin) => await pinOne(pin, options)))
      options.signal?.throwIfAborted()
      return results.map((result) => result.status === 'fulfilled' && result.value)
    })
}
