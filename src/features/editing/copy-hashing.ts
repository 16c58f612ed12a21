/** Has the holders of pins read and hash their copies, so that a caller need not rely on the status `pinned`. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { mapConcurrently } from '../../base/async/concurrently.ts'
import { type AbortOptions, errorText, monotonicTime } from '../../base/component.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { onlineServers, profileOf } from '../../cluster/members/peer-profile.ts'
import type { RepairStep } from '../../model/pin/editing.ts'
import { isAllocatedTo } from '../../model/pin/pin.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'

interface Copy {
  readonly peer: PeerId
  readonly cid: CID
}

/** The number of copies that are awaited at a time. Each holder hashes one copy after the other. */
const concurrency = 16
/** The time in ms between two requests about a check that is still running. */
const pollInterval = 500

/** Returns the state of a copy once it has been hashed, or undefined if the peer has no complete copy. */
async function hashCopy (
  components: EditorContext,
  { peer, cid }: Copy,
  options: AbortOptions
): Promise<'hashed' | 'damaged' | undefined> {
  const { clock } = components
  if (!await timedCall(components, peer, 'PinTracker.Holds', cid, options)) return undefined
  for (const started = monotonicTime(clock);; await clock.sleep(pollInterval, options)) {
    // Accept no result from before the first request, because the disk may have changed since.
    const request = { cid, hash: true, maxAge: Math.floor(monotonicTime(clock) - started) }
    const { state } = await timedCall(components, peer, 'PinTracker.Check', request, options)
    if (state !== 'checking') return state === 'hashed' ? 'hashed' : 'damaged'
  }
}

/** Yields one result for each complete copy on an online server. Go peers cannot hash a copy, and are left out. */
export async function* hashCopies (
  components: EditorContext,
  cids: readonly CID[],
  options: AbortOptions
): AsyncGenerator<RepairStep> {
  const { monitor, consensus } = components
  const servers = onlineServers(monitor).filter((peer) => profileOf(monitor, peer).verifies)
  async function* copies (): AsyncGenerator<Copy> {
    for (const cid of cids) {
      const pin = await consensus.log.pinset.get(cid, options)
      for (const peer of servers) if (pin !== undefined && isAllocatedTo(pin, peer)) yield { peer, cid }
    }
  }
  const hash = async (copy: Copy) => await hashCopy(components, copy, options)
  for await (const outcome of mapConcurrently(copies(), concurrency, hash, 'completion')) {
    options.signal?.throwIfAborted()
    const { peer, cid } = outcome.item
    const step = {
      peer: peer.toString(),
      name: monitor.latestPing(peer)?.peerName ?? '',
      cid: cid.toString(),
      scanned: 0
    }
    if ('error' in outcome) yield { ...step, state: 'failed', error: errorText(outcome.error) }
    else if (outcome.value !== undefined) yield { ...step, state: outcome.value }
  }
}
