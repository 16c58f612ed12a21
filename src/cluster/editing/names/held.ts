/** Asks the holders of a version whether an edit can build on it. */
import { backoffTime } from '../../../async/backoff.ts'
import { abortWith } from '../../../async/signals.ts'
import type { AbortOptions } from '../../../component.ts'
import { monotonicTime } from '../../../component.ts'
import { isAllocatedTo, type Pin } from '../../../pin/pin.ts'
import { timedCall } from '../../../rpc/timed-call.ts'
import type { PeerContext } from '../../components.ts'
import { Holders } from '../../holders/holders.ts'

/** How long to wait for a holder that is still pinning, in ms. Proxies close a request that is idle for a minute. */
const maxWait = 30_000

/** Returns true as soon as one online server reports the pin as pinned. */
export async function isHeld (components: PeerContext, pin: Pin, { signal }: AbortOptions): Promise<boolean> {
  const { clock } = components
  const deadline = monotonicTime(clock) + maxWait
  const servers = new Holders(components).servers((peer) => isAllocatedTo(pin, peer))
  const found = new AbortController()
  const unlink = abortWith(found, signal)
  await Promise.allSettled(servers.map(async (peer) => {
    for (let attempt = 1; monotonicTime(clock) < deadline; attempt++) {
      const { status } = await timedCall(components, peer, 'PinTracker.Status', pin.cid, { signal: found.signal })
      if (status === 'pinned') return found.abort(null)
      // A holder reports `unpinned` until the pin has reached it.
      if (!['pinning', 'pin_queued', 'unpinned'].includes(status)) return
      await clock.sleep(backoffTime(attempt, 20, 1000), { signal: found.signal })
    }
  }))
  unlink()
  signal?.throwIfAborted()
  return found.signal.aborted
}
