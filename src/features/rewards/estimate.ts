/** Estimates what a peer will earn, from the terms and from how much content the community has to store. */

/** The storage that the community paid for in its last agreed epoch, before deductions. */
export type DemandJson = {
  /** All replicas on all peers. */
  readonly bytes: number,
  /** The number of admitted peers in that epoch, other than this one. */
  readonly otherPeers: number,
  readonly ownBytes: number
}

interface Rates {
  readonly rateMicroPerTiB: number
  readonly poolMicro: number
  readonly operatorMaxBytes: number
}

/** Returns the pay per epoch for `bytes`, if the pool is shared with other peers that store `otherBytes`. */
export function payFor (
  { rateMicroPerTiB, poolMicro, operatorMaxBytes }: Rates,
  bytes: number,
  otherBytes: number
): bigint {
  const own = BigInt(Math.min(bytes, operatorMaxBytes))
  if (own === 0n) return 0n
  const due = own * BigInt(rateMicroPerTiB) >> 40n
  const share = own * BigInt(poolMicro) / (own + BigInt(otherBytes))
  return due < share ? due : share
}

/**
 * Returns the bytes that a peer can expect to be paid for, and the pay per epoch. A peer that stores nothing yet is
 * assumed to take over an equal share of the existing replicas.
 */
export function estimateOf (rates: Rates, offered: number, { bytes, otherPeers, ownBytes }: DemandJson) {
  const share = ownBytes > 0 ? ownBytes : Math.min(offered, Math.floor(bytes / (otherPeers + 1)))
  return { bytes: share, amountMicro: payFor(rates, share, bytes - share) }
}
