/** Plain counters of a peer's work. The components update them, and the metrics endpoint reads them. */

export interface Measures {
  /** Number of IPFS pin requests. */
  pinRequests: number
  pinErrors: number
  /**
   * Number of items pinned on IPFS. It is reset whenever all IPFS pins are listed, and updated on each pin and unpin.
   */
  ipfsPins: number
  /** Number of IPFS block put requests. */
  blockPuts: number
  blockPutErrors: number
  blocksAdded: number
  bytesAdded: number
  /** The weight of the disk informer's latest metric. */
  diskWeight: number
  /** Number of CRDT deltas that this peer wrote. */
  commits: number
  /** Number of pins and unpins in the deltas that this peer wrote. */
  committedChanges: number
  /** Unix time in ms at which the last scrub pass completed. */
  scrubCompletedAt?: number | undefined
  /** Number of times that the scrub found a damaged pin. */
  scrubDamagedPins?: number | undefined
}

/** Returns a set of counters, all at zero. */
export const newMeasures = (): Measures => ({
  pinRequests: 0,
  pinErrors: 0,
  ipfsPins: 0,
  blockPuts: 0,
  blockPutErrors: 0,
  blocksAdded: 0,
  bytesAdded: 0,
  diskWeight: 0,
  commits: 0,
  committedChanges: 0
})
