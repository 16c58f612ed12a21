/** Ranks peers by their space for a pin. */
import type { PeerId } from '@libp2p/interface'

/** How well a pin fits on a peer. Lower is better. */
export const fit = {
  free: 0,
  /** The pin fits, but not together with the content that is on its way to the peer. */
  reserved: 1,
  /** The pin exceeds the free space. It may still fit, because the peer may already store some of its blocks. */
  short: 2,
  /** The pin exceeds the total capacity of the store. */
  tooSmall: 3
} as const
export type FitOf = (peer: PeerId) => typeof fit[keyof typeof fit]
