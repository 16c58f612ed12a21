/** Prevents ordinary pin requests from changing or sharing a pin that stores a version of a name. */
import { PinRefusedError } from '../../base/errors.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isShared, shareKey, unshared } from '../../model/pin/sharing.ts'
import { isVersion } from './record.ts'

export const versionRefusal = (): Error =>
  new PinRefusedError(
    'this is a version of a name, so only its number of copies can change. Use "pinswarm publish" or "pinswarm name"'
  )

/**
 * Returns the pin to write in place of `existing`.
 *
 * - If `pin` is a version and `existing` is not, as in an import, the result is no longer marked as shared.
 * - If `existing` is a version, only its replication factors and holders may change, and it may be unshared. Any other
 *   change throws.
 */
export function guardVersion (pin: Pin, existing: Pin | undefined): Pin {
  if (existing === undefined || !isVersion(existing)) {
    // Clear `pinUpdate`, because a Go peer would apply it again when it repins, and overwrite the record.
    return isVersion(pin) ? { ...pin, metadata: unshared(pin.metadata), pinUpdate: undefined } : pin
  }
  const isSame = pin.name === existing.name && pin.pinUpdate === undefined
    && (pin.expireAt === undefined || pin.expireAt === existing.expireAt)
    && (isShared(existing) || !isShared(pin))
    && Object.keys({ ...existing.metadata, ...pin.metadata })
      .every((key) => key === shareKey || pin.metadata[key] === existing.metadata[key])
  if (isSame) return pin
  throw versionRefusal()
}
