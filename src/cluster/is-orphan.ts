import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../base/component.ts'
import { pinWith } from '../model/pin/pin.ts'
import type { PeerContext, PinEditorComponents } from './components.ts'
import { isFormerPin } from './former-pin-records.ts'

/** Returns true if a CID is an orphan: the IPFS node pins it, it is not in the pinset, and no unpin is pending. */
export async function isOrphan (
  { connector, consensus: { log: { pinset } }, store, tracker }: PeerContext & Pick<PinEditorComponents, 'store'>,
  cid: CID,
  abort: AbortOptions
): Promise<boolean> {
  if (await pinset.has(cid, abort) || await isFormerPin(store, cid, abort)) return false
  // A removed pin is not an orphan while the tracker is unpinning it. The unpin may also have finished since the caller
  // listed the pins, so query the IPFS node again.
  const { status } = await tracker.status(cid, abort)
  if (status !== 'unpinned' && status !== 'unpin_error') return false
  const held = await Promise.all(
    [-1, 0].map(async (maxDepth) => await connector.pinStatus({ ...pinWith(cid), maxDepth }, abort))
  )
  return held.some((each) => each !== 'unpinned')
}
