/**
 * Properties of an IPFS node that cannot be inferred from its connector's methods. Only the built-in connectors declare
 * them.
 */

export interface StatedProperties {
  readonly kind: 'embedded' | 'kubo' | 'custom'
  /** Pinning an incomplete pin again hashes all of its blocks, including those that were already stored. */
  readonly hashesOnRepair: boolean
  /** Other IPFS nodes can fetch content only if the peer allows it. */
  readonly restrictsReaders: boolean
  /** Every pin was made by the cluster, so a pin that is not in the pinset may be dropped. */
  readonly ownsPins: boolean
  /** Reading a local block needs no request to another process. */
  readonly hasCheapReads: boolean
}

/**
 * The key under which a built-in connector declares its properties. Subclasses inherit them, and so do wrappers that
 * are created with `replacing`.
 */
export const statedProperties = Symbol.for('pinswarm.connector.properties')

/** The conservative defaults for a connector that declares no properties. */
export const cautiousProperties: StatedProperties = {
  kind: 'custom',
  hashesOnRepair: false,
  restrictsReaders: false,
  ownsPins: false,
  hasCheapReads: false
}

export const kuboProperties: StatedProperties = { ...cautiousProperties, kind: 'kubo' }

export const embeddedProperties: StatedProperties = {
  kind: 'embedded',
  hashesOnRepair: true,
  restrictsReaders: true,
  ownsPins: false,
  hasCheapReads: true
}
