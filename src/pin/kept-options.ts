/** The options of a pin whose content is added again. */
import type { PinOptions } from './pin.ts'

type Kept = Pick<PinOptions, 'name' | 'metadata' | 'origins' | 'replicationFactorMin' | 'replicationFactorMax'>

/** Completes the `given` options with those of the existing pin. The expiry and the mode are never kept. */
export function keptOptions (given: Kept, existing: Kept, keepName = false): Kept {
  let min = given.replicationFactorMin || existing.replicationFactorMin
  let max = given.replicationFactorMax || existing.replicationFactorMax
  // A kept factor gives way if it contradicts the given one.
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
