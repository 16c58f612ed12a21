/** What an owner says when he joins: how much disk he gives, and where he is paid. */
import type { Offer } from '../../../../src/config/joined.ts'
import { readSize } from '../../../../src/input/size.ts'
import { readAddress } from '../../../../src/rewards/address.ts'

export interface OfferFlags {
  readonly payTo?: string
  readonly maxStorage?: string
}

/** Less is a number whose unit was forgotten. */
const leastStorage = 1e6

/** Throws where a flag cannot be read. */
export function readOffer ({ payTo, maxStorage }: OfferFlags, payer: string | undefined): Offer {
  if (payTo !== undefined && payer === undefined) {
    throw new Error(
      '--pay-to: the invitation names no payer, so nobody would pay. Ask a member with rewards for a new one'
    )
  }
  const bytes = maxStorage === undefined ? undefined : readSize(maxStorage) ?? 0
  if (bytes !== undefined && bytes < leastStorage) {
    throw new Error(`--max-storage: write ${JSON.stringify(maxStorage)} as 500GB or 2TB, and 1MB at least`)
  }
  return { payTo: payTo === undefined ? undefined : readAddress(payTo), maxStorage: bytes }
}
