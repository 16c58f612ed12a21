/** Parses a node owner's reward options for `join`: the storage offered and the payout address. */
import { readSize, sizeProblem } from '../../../../src/base/input/size.ts'
import type { Offer } from '../../../../src/config/joined.ts'
import { checkNewAddress } from '../../../../src/features/rewards/address-check.ts'
import { readAddress } from '../../../../src/features/rewards/address.ts'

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
      'cannot use --pay-to: the invitation has no payer. Request a new one from a member that has rewards enabled'
    )
  }
  const bytes = maxStorage === undefined ? undefined : readSize(maxStorage) ?? 0
  if (bytes !== undefined && bytes < minStorage) {
    const problem = sizeProblem(maxStorage ?? '') ?? 'expected at least 1MB, such as 500GB'
    throw new Error(`invalid --max-storage ${JSON.stringify(maxStorage)}: ${problem}`)
  }
  const address = payTo === undefined ? undefined : readAddress(payTo)
  if (address !== undefined) checkNewAddress(address)
  return { payTo: address, maxStorage: bytes }
}
