/** Converts a write of the reconciler, which works with JSON, to a conditional change. */
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { asStored, pinFromJson, type PinJson, pinToJson } from '../../model/pin/pin-json.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { PinsetReader } from '../reader/pinset.ts'

const isSame = (one: PinJson, other: PinJson): boolean => JSON.stringify(one) === JSON.stringify(other)

/** Returns the stored pin and its replacement, or undefined if `expected` is not the stored pin. */
export async function replacementOf (
  pinset: PinsetReader,
  pin: PinJson,
  expected: PinJson,
  options: AbortOptions
): Promise<{ readonly before: Pin, readonly after: Pin } | undefined> {
  const before = await pinset.get(CID.parse(pin.cid), options)
  if (before === undefined || !isSame(pinToJson(asStored(before)), expected)) return undefined
  const after = pinFromJson(pin)
  // Keep the stored options where possible, because JSON omits origins that have no valid text form.
  const keepsOptions = isSame({ ...pin, allocations: expected.allocations }, expected)
  return { before, after: keepsOptions ? { ...before, allocations: after.allocations } : after }
}
