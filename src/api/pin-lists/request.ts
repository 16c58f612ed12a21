/** Merges the options of one entry in a pin list with the options that the user specifies for the whole list. */
import type { PinRequest } from '../../model/pin/pin.ts'
import { unshared } from '../../model/pin/sharing.ts'

const isSet = (value: unknown): boolean =>
  Array.isArray(value) ? value.length > 0 : value !== undefined && value !== '' && value !== 0

/** Returns the request for one pin. The user's options take precedence, and metadata is merged. A list cannot share a pin. */
export function listedRequest (listed: PinRequest, given: PinRequest): PinRequest {
  // Take both replication factors from either the user's options or the list entry. Mixing the two could give an
  // inconsistent minimum and maximum.
  const { replicationFactorMin, replicationFactorMax } =
    isSet(given.replicationFactorMin) || isSet(given.replicationFactorMax) ? given : listed
  return {
    ...listed,
    ...Object.fromEntries(Object.entries(given).filter(([, value]) => isSet(value))),
    replicationFactorMin,
    replicationFactorMax,
    metadata: { ...unshared(listed.metadata ?? {}), ...given.metadata }
  }
}
