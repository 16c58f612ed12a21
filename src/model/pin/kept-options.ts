/** Decides which options an existing pin keeps when its content is added again. */
import type { PinOptions } from './pin.ts'

type Kept = Pick<PinOptions, 'name' | 'metadata' | 'origins' | 'replicationFactorMin' | 'replicationFactorMax'>

/** Returns the later of two expiries, so that adding a file again never shortens its life. Undefined means never. */
export const laterExpiry = (one: number | undefined, other: number | undefined): number | undefined =>
  one === undefined || other === undefined ? undefined : Math.max(one, other)

/** Returns the higher of two replication factors. The factor -1 means every peer, so it is the highest. */
export const higherFactor = (one: number, other: number): number => Math.min(one, other) < 0 ? -1 : Math.max(one, other)

/**
 * Explains why a requested expiry was not applied (`ExistingPin.keptExpiry`). Completes the sentence "the file is …".
 */
export const keptExpiryReason = 'already stored permanently or with a later expiry'

/** Returns the warning about an add whose expiry was not applied. */
export const keptExpiryNote = (cid: string): string =>
  `The expiry was not applied, because this content is ${keptExpiryReason}. To shorten its life, run: pinswarm pin set --expire-in DURATION ${cid}`

/** Fills in the options that `given` leaves unset from the existing pin. The expiry and the mode are not included. */
export function keptOptions (given: Kept, existing: Kept, keepName = false): Kept {
  let min = given.replicationFactorMin || existing.replicationFactorMin
  let max = given.replicationFactorMax || existing.replicationFactorMax
  // If only one replication factor was given, the other comes from the existing pin, and the two may conflict. In that
  // case, use the given factor as both the minimum and the maximum.
  if (min > max || min * max < 0) {
    min = given.replicationFactorMin || max
    max = given.replicationFactorMax || min
  }
  return {
    name: keepName ? existing.name : given.name || existing.name,
    metadata: Object.keys(given.metadata).length === 0
      ? existing.metadata
      : { ...existing.metadata, ...given.metadata },
    origins: given.origins.length === 0 ? existing.origins : given.origins,
    replicationFactorMin: min,
    replicationFactorMax: max
  }
}

/** Returns the note about an add that has made an expiring file permanent. */
export const endedExpiryNote = (cid: string): string =>
  `This content was set to expire, and is now kept permanently. To set an expiry again, run: pinswarm pin set --expire-in DURATION ${cid}`
