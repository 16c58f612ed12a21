/** The context shared by the rewards components. */
import type { Store } from '../../base/store/store.ts'
import type { PeerContext } from '../../cluster/components.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { RewardsError } from './errors.ts'
import type { Ledger } from './ledger.ts'
import type { Community } from './ledger/records.ts'
import type { RewardsClient } from './protocol.ts'

export interface RewardsContext
  extends Pick<PeerContext, 'transport' | 'rpc' | 'connector' | 'consensus' | 'tracker' | 'monitor' | 'clock' | 'log'>
{
  readonly self: string
  readonly community: Community
  readonly ledger: Ledger
  readonly client: RewardsClient
  readonly store: Store
  /** Returns true if a peer has declined a pin, even if it has accepted it again since. */
  readonly wasDeclined?: ((peer: string, pin: Pin) => boolean) | undefined
  /**
   * Returns a random number in [0, 1). Must be unpredictable, or a peer could store only the data that will be
   * challenged.
   */
  readonly random: () => number
}

/** Timeout for calls other than audits, in ms. */
export const callTimeout = 10_000

/** Throws RewardsError unless this peer is the payer. `action` completes the phrase "only the payer can". */
export function requirePayer ({ self, community: { payer } }: RewardsContext, action: string): void {
  if (self !== payer) throw new RewardsError(`only the payer can ${action}: send the request to ${payer}`)
}

export function secureRandom (): number {
  const [high = 0, low = 0] = crypto.getRandomValues(new Uint32Array(2))
  return ((high >>> 11) * 2 ** 32 + low) / 2 ** 53
}

/** Zero-pads a number, so that store keys sort in numeric order. */
export const sortable = (number: number): string => String(number).padStart(16, '0')

export async function removeRange (store: Store, range: { readonly gte: string, readonly lt: string }): Promise<void> {
  for await (const keys of store.keys(range)) await store.batch(keys.map((key) => ({ type: 'del', key })))
}
