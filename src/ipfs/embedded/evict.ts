import type { AbortOptions } from '../../component.ts'
import type { IpfsConnector } from '../ipfs.ts'

/** Makes room in a full store: removes what no pin reaches, but not what came lately. Resolves to the number of blocks. */
export async function tidy (ipfs: Pick<IpfsConnector, 'repoGc'>, options: AbortOptions): Promise<number> {
  let removed = 0
  for await (const { error } of ipfs.repoGc({ ...options, keepRecent: true })) if (error === '') removed++
  return removed
}
