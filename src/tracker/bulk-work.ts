/**
 * Saves IPFS calls when many operations are queued. A browser tab has no use for this, because its connector cannot pin
 * batches and knows which CIDs it may hold.
 */
import type { IpfsConnector } from '../ipfs/ipfs.ts'
import type { Keeper } from './keeper.ts'
import { Leftovers, type LeftoversComponents } from './leftovers.ts'
import { pinAllOf, PinBatcher, type PinBatcherComponents } from './pin-batcher.ts'

export interface BulkWorkComponents extends Omit<PinBatcherComponents, 'pinAll'> {
  readonly connector: LeftoversComponents['connector'] & Pick<IpfsConnector, 'pinLocal' | 'pinSingleBlocks'>
  readonly keeper: Keeper
}

export interface BulkWork {
  readonly leftovers: Leftovers
  /** Only set if the connector can pin several CIDs in one call. */
  readonly batcher: PinBatcher | undefined
}

export function bulkWork (components: BulkWorkComponents): BulkWork {
  const pinAll = pinAllOf(components.connector, components.keeper)
  return { leftovers: new Leftovers(components), batcher: pinAll && new PinBatcher({ ...components, pinAll }) }
}
