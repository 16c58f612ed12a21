/** The facts about an IPFS node that its methods do not reveal. Only the built-in connectors can state them. */

export interface StatedProperties {
  readonly kind: 'embedded' | 'kubo' | 'custom'
  /**
   * True if a pin operation that fetches blocks hashes all blocks of the pin, including those that were already stored.
   * Other peers rely on this check when they delete their own copies.
   */
  readonly hashesOnFetch: boolean
  /** Other IPFS nodes can fetch content only if the peer allows it. */
  readonly restrictsReaders: boolean
  /** Every pin was made by the cluster, so a pin that is not in the pinset may be dropped. */
  readonly ownsPins: boolean
  /** Reading a local block needs no request to another process. */
  readonly hasCheapReads: boolean
}

/** The key under which a built-in connector states its properties. Subclasses and `replacing` wrappers inherit them. */
export const statedProperties = Symbol.for('pinswarm.connector.properties')

/** The properties of a connector that states none. */
export const cautiousProperties: StatedProperties = {
  kind: 'custom',
  hashesOnFetch: false,
  restrictsReaders: false,
  ownsPins: false,
  hasCheapReads: false
}

export const kuboProperties: StatedProperties = { ...cautiousProperties, kind: 'kubo' }

export const embeddedProperties: StatedProperties = {
  kind: 'embedded',
  hashesOnFetch: true,
  restrictsReaders: true,
  ownsPins: false,
  hasCheapReads: true
}
