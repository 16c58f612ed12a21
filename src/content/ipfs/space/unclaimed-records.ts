/**
 * Records the unclaimed blocks. A disk can be newer than the pin database, for example after the database was restored
 * from a backup. Each block on such a disk is unclaimed until a pin uses it. The records are stored as:
 *
 * unclaimed/<block key>   empty, or the block's codec once it has been read
 */
import type { Store } from '../../../base/store/store.ts'

export const unclaimedPrefix = 'unclaimed/'

/** Records blocks as unclaimed. Once the promise resolves, the records survive a power loss. */
export async function addUnclaimed (records: Store, blockKeys: readonly string[]): Promise<void> {
  const value = new Uint8Array()
  await records.batch(blockKeys.map((key) => ({ type: 'put', key: unclaimedPrefix + key, value })), { sync: true })
}
