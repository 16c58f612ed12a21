/** Asks the holders of the current version whether a new version can build on their copies. */
import { backoffTime } from '../../base/async/backoff.ts'
import { abortWith } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { monotonicTime } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { Holders } from '../../cluster/holders/holders.ts'
import { isAllocatedTo, type Pin } from '../../model/pin/pin.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'

/**
 * How long to wait for a holder that is still pinning, in ms. It is well below a minute, after which proxies close an
 * idle request.
 */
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
      // Keep polling on `unpinned` too, because a holder reports that status until the pin has reached it.
      if (!['pinning', 'pin_queued', 'unpinned'].includes(status)) return
      await clock.sleep(backoffTime(attempt, 20, 1000), { signal: found.signal })
    }
  }))
  unlink()
  signal?.throwIfAborted()
  return found.signal.aborted
}
