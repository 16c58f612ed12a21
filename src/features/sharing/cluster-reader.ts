import { withTimeout } from '../../base/async/signals.ts'
import type { Clock } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import type { MemberBlocks } from '../../model/blocks/block-sources.ts'
import { inlineBlock } from '../../model/blocks/block.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { Pin } from '../../model/pin/pin.ts'

export interface ClusterReaderComponents {
  readonly connector: Pick<IpfsConnector, 'blockGetLocal'>
  readonly clock: Clock
  readonly members: Pick<MemberBlocks, 'fetchNow'>
}

/** The time limit for reading one block, in ms. */
const blockTimeout = 10_000

/**
 * Returns a function that reads the blocks of a pin only from the cluster, because a request to the public network would
 * reveal a private CID.
 */
export const clusterReader =
  (
    { connector, members, clock }: ClusterReaderComponents,
    { allocations: from }: Pick<Pin, 'allocations'>
  ): BlockGet =>
  async (cid, options) =>
    await withTimeout(clock, blockTimeout, options, async ({ signal }, onBytes) => {
      const bytes = inlineBlock(cid) ?? await connector.blockGetLocal(cid, { signal })
        ?? await members.fetchNow(cid, { signal, onBytes, from })
      if (bytes !== undefined) return bytes
      throw new CodedError('no reachable machine has this folder. Try again later', {
        errorCode: 'content_unavailable'
      })
    })
