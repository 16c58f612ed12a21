import type { AbortOptions } from '../../../base/component.ts'
import type { IpfsConnector } from '../../../model/blocks/connector.ts'

/**
 * Frees space in a full store by removing unpinned blocks, except recently added ones. Returns the number of blocks
 * removed.
 */
export async function evictUnpinned (ipfs: Pick<IpfsConnector, 'repoGc'>, options: AbortOptions): Promise<number> {
  let removed = 0
  for await (const { error } of ipfs.repoGc({ ...options, keepRecent: true })) if (error === '') removed++
  return removed
}
