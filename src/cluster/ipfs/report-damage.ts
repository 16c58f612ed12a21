import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { PeerContext } from '../components.ts'

type Components = Pick<PeerContext, 'connector' | 'consensus' | 'tracker'>

/** Returns the pinset's version of a pin, or undefined if this peer no longer holds the pin at that depth. */
export async function heldVersion (
  { connector, consensus: { log: { pinset } } }: Components,
  pin: Pin,
  options: AbortOptions
): Promise<Pin | undefined> {
  if (await connector.pinStatus(pin, options) === 'unpinned') return undefined
  const current = await pinset.get(pin.cid, options)
  return current?.maxDepth === pin.maxDepth ? current : undefined
}

/**
 * Reports that a check has found a missing or corrupt block in a pin. The embedded store then fetches the pin again.
 * With kubo, the pin gets the status `pin_error`. Returns false, and does nothing, if the pin was removed during the
 * check. Pass `isFirst` as false for later bad blocks of the same check, so that the pin is queued only once.
 */
export async function reportDamage (
  components: Components,
  pin: Pin,
  block: CID,
  options: AbortOptions,
  isFirst = true
): Promise<boolean> {
  const { connector, tracker } = components
  const current = await heldVersion(components, pin, options)
  if (current === undefined) return false
  await connector.reportDamage(pin.cid, block)
  if (isFirst && connector.properties.damageEffect === 'reject') tracker.track(current)
  return true
}
