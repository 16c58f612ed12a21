/**
 * The wire form of `Pin.external`: a metadata entry, which Go peers accept and preserve. Its value is the pin's own
 * CID, because `pin update` on a Go peer copies all metadata to another CID.
 */
import { nilMap } from '../../base/encoding/go/nil.ts'
import type { Pin } from './pin.ts'

export const externalKey = 'pinswarm.external'

export const withExternalEntry = (pin: Pin): Pin =>
  pin.external === true ? { ...pin, metadata: { ...pin.metadata, [externalKey]: pin.cid.toString() } } : pin

export function withoutExternalEntry (pin: Pin): Pin {
  if (!(externalKey in pin.metadata)) return pin
  const { [externalKey]: value, ...rest } = pin.metadata
  return { ...pin, metadata: Object.keys(rest).length === 0 ? nilMap : rest, external: value === pin.cid.toString() }
}
