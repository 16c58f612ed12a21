/** The metadata entry that marks a pin as shared with the public. */
import type { Identifier } from './pin.ts'

/**
 * The key of the mark. Its value is the pin's own CID, so that a mark has no effect on another pin. This matters
 * because `pin update` on a Go peer copies all metadata.
 */
export const shareKey = 'pinswarm.share'

type Metadata = Readonly<Record<string, string>>

/** A pin, a status, or the JSON form of either. */
export interface Described {
  readonly cid: Identifier
  readonly metadata: Metadata | null
}

/** Returns true if a pin has the mark. The pinset of a server omits the marks that a withdrawal has voided. */
export const isShared = (pin: Described): boolean => pin.metadata?.[shareKey] === pin.cid.toString()

/** Returns the metadata without the mark. */
export const unshared = (metadata: Metadata): Metadata =>
  shareKey in metadata ? Object.fromEntries(Object.entries(metadata).filter(([key]) => key !== shareKey)) : metadata
