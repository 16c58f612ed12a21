/** Checks that added content reached as many peers as its pin requires. */
import type { PeerId } from '@libp2p/interface'
import { FewerCopiesError } from '../../base/errors.ts'
import type { Delivery } from '../../content/adder/adder.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isEverywhere } from '../../model/pin/pin.ts'

/** No peer is available to receive the blocks. */
export class NoDestinationsError extends Error {
  override name = 'NoDestinationsError'
  constructor (reason: string) {
    super(`failed to put block on all destinations: ${reason}`)
  }
}

/**
 * Throws FewerCopiesError if fewer peers have the content than the pin's minimum replication factor. Content that is
 * pinned everywhere needs only two copies, so that one broken peer cannot make every add operation fail. Such content
 * needs only one copy if all other peers are offline, because they will fetch it when they return.
 */
export function requireCopies (pin: Pin, { delivered, failed }: Delivery, nameOf: (peer: PeerId) => string): void {
  const needed = isEverywhere(pin)
    ? Math.min(2, delivered.length + failed.filter(({ isAway }) => !isAway).length)
    : pin.replicationFactorMin
  if (failed.length === 0 || delivered.length >= needed) return
  throw new FewerCopiesError(
    pin.cid.toString(),
    delivered.length,
    needed,
    failed.map(({ peer, reason }) => `${nameOf(peer)}: ${reason}`)
  )
}
