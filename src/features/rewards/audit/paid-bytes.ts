/** Computes how many bytes of each pin a peer is paid for, and selects a random pin weighted by those bytes. */
import type { AuditJson } from '../views.ts'
import type { Holdings, PaidPin } from './catalog.ts'

/** A peer and the pins that it reports as missing. */
export type Holder = readonly [peer: string, notHeld: ReadonlySet<PaidPin>]

export interface Portion {
  readonly pin: PaidPin
  readonly bytes: number
}

export const heldBy = ({ allocated, everywhere }: Holdings, [peer, notHeld]: Holder): readonly PaidPin[] =>
  [...allocated.get(peer) ?? [], ...everywhere].filter((pin) => !notHeld.has(pin))

/**
 * Returns the number of bytes of each pin that a peer is paid for. `earlier` lists the peers of the same operator that
 * have a lower ID. Content that they also hold is credited to them and not to this peer.
 */
export function portionsOf (
  holdings: Holdings,
  [peer, notHeld]: Holder,
  earlier: readonly Holder[],
  { copies, admitted }: { readonly copies: number, readonly admitted: number }
): readonly Portion[] {
  const counted = new Set(earlier.flatMap((holder) => heldBy(holdings, holder)).map(({ content }) => content))
  const portions: Portion[] = []
  const add = (pins: readonly PaidPin[], among: number): void => {
    for (const pin of pins) {
      const size = pin.size ?? 0
      const bytes = among <= copies ? size : Math.floor(size * copies / among)
      if (bytes === 0 || notHeld.has(pin) || counted.has(pin.content)) continue
      counted.add(pin.content)
      portions.push({ pin, bytes })
    }
  }
  add(holdings.allocated.get(peer) ?? [], 1)
  add(holdings.everywhere, admitted)
  return portions
}

/** Returns the size of the content that a peer holds, but that is credited to one of the `earlier` peers. */
export function duplicateBytesOf (holdings: Holdings, holder: Holder, earlier: readonly Holder[]): number {
  if (earlier.length === 0) return 0
  const counted = new Set(earlier.flatMap((other) => heldBy(holdings, other)).map(({ content }) => content))
  return heldBy(holdings, holder).reduce(
    (total, { content, size }) => total + (counted.delete(content) ? size ?? 0 : 0),
    0
  )
}

/** Returns the fields of an audit that describe the bytes that a peer holds without being paid for them. */
export function unpaidPartOf (
  portions: readonly Portion[],
  duplicateBytes: number
): Pick<AuditJson, 'heldBytes' | 'duplicateBytes'> {
  const heldBytes = portions.reduce((total, { pin }) => total + (pin.size ?? 0), duplicateBytes)
  return heldBytes > totalOf(portions) && Number.isSafeInteger(heldBytes) ? { heldBytes, duplicateBytes } : {}
}

export const totalOf = (portions: readonly Portion[]): number => portions.reduce((total, { bytes }) => total + bytes, 0)

/** Selects a pin with a probability proportional to its bytes. `lot` is a random number in [0, 1). */
export function drawPin (portions: readonly Portion[], lot: number): PaidPin | undefined {
  let left = lot * totalOf(portions)
  return (portions.find(({ bytes }) => (left -= bytes) < 0) ?? portions.at(-1))?.pin
}
