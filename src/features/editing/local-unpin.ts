/** Unpins locally without a notification from the pinset. The CID may be pinned again at any moment. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'

type Components = Pick<PeerContext, 'connector' | 'consensus' | 'tracker'>

/** Gives the tracker the current pin of a CID, if it has one. This undoes an unpin that raced with a new pin. */
export async function trackAgain ({ consensus, tracker }: Components, cid: CID): Promise<void> {
  const pin = await consensus.log.pinset.get(cid)
  if (pin !== undefined) tracker.track(pin)
}

/** Moves a pin to the bin, ahead of the tracker's queue. Returns false, and keeps the pin, if it is in the pinset. */
export async function unpinNow (components: Components, cid: CID, { signal }: AbortOptions): Promise<boolean> {
  if (await components.consensus.log.pinset.has(cid, { signal })) return false
  await components.connector.unpin(cid, { isRemoved: true })
  await trackAgain(components, cid)
  return true
}
