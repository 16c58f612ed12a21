/**
 * Unpins content on this peer directly, instead of in response to a pinset change. These functions are safe even if the
 * CID is pinned again while they run.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'

type Components = Pick<PeerContext, 'connector' | 'consensus' | 'tracker'>

/** If a CID is in the pinset, passes its pin to the tracker again. This undoes an unpin that raced with a new pin. */
export async function trackAgain ({ consensus, tracker }: Components, cid: CID): Promise<void> {
  const pin = await consensus.log.pinset.get(cid)
  if (pin !== undefined) tracker.track(pin)
}

/**
 * Unpins a CID immediately, bypassing the tracker's queue, and moves its content to the bin. Returns false without
 * unpinning if the CID is in the pinset.
 */
export async function unpinNow (components: Components, cid: CID, { signal }: AbortOptions): Promise<boolean> {
  if (await components.consensus.log.pinset.has(cid, { signal })) return false
  await components.connector.unpin(cid, { isRemoved: true })
  await trackAgain(components, cid)
  return true
}
