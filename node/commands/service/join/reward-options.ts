/** Parses a node owner's reward options for `join`: the storage offered and the payout address. */
import type { Offer } from '../../../../src/config/joined.ts'
import { readSize } from '../../../../src/input/size.ts'
import { readAddress } from '../../../../src/rewards/address.ts'

export interface OfferFlags {
  readonly payTo?: string | undefined
  readonly maxStorage?: string | undefined
}

/** Smallest accepted `--max-storage` value, in bytes. A smaller value suggests that the user forgot the unit. */
const minStorage = 1e6

/** Parses the reward flags. Throws if one is invalid. */
export function readOffer ({ payTo, maxStorage }: OfferFlags, payer: string | undefined): Offer {
  if (payTo !== undefined && payer === undefined) {
    throw new Error(
      '--pay-to: the invitation names no payer, so nobody would pay. Ask a member with rewards for a new one'
    )
  }
  const bytes = maxStorage === undefined ? undefined : readSize(maxStorage) ?? 0
  if (bytes !== undefined && bytes < minStorage) {
    throw new Error(`--max-storage: write ${JSON.stringify(maxStorage)} as 500GB or 2TB, and 1MB at least`)
  }
  return { payTo: payTo === undefined ? undefined : readAddress(payTo), maxStorage: bytes }
}
