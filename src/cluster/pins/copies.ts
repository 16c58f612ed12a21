/** Whether what was added is on as many peers as its pin promises. */
import type { PeerId } from '@libp2p/interface'
import type { Delivery } from '../../adder/adder.ts'
import { FewerCopiesError } from '../../errors.ts'
import type { Pin } from '../../pin/pin.ts'
import { isEverywhere } from '../../pin/pin.ts'

/** No peer is there that could take blocks. */
export class NoDestinationsError extends Error {
  override name = 'NoDestinationsError'
  constructor (reason: string) {
    super(`failed to put block on all destinations: ${reason}`)
  }
}

/**
 * Throws FewerCopiesError where fewer peers have the content than the pin's minimum.
 *
 * A pin everywhere has no minimum. There one copy is too few if other members are present and could not take it, and
 * two are enough, so that one broken peer stops nobody. Absent members get it when they are back. To a tab without a
 * network all are absent.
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
