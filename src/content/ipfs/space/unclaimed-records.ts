/**
 * Records the unclaimed blocks: those of a disk that was newer than the pin database, until a pin claims them.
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
