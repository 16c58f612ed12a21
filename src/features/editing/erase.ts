/** Erases removed pins on every peer, and reports where their content may remain. */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import type { AbortOptions } from '../../base/component.ts'
import { isTab } from '../../cluster/members/peer-profile.ts'
import { catchUp, failure, hasAllChanges } from '../../cluster/pins/bulk.ts'
import { distinct } from '../../model/blocks/block.ts'
import type { EraseResult, RemainingCopy } from '../../model/pin/editing.ts'
import { isShared } from '../../model/pin/sharing.ts'
import { maxErased } from '../../network/rpc/method-schemas.ts'
import { type EraseComponents, removedOf, type Target, targetOf } from './erase-here.ts'
import { eraseOn, type Holder, messages, reasonOf, type Reply } from './erase-on.ts'
import type { OpenErasures } from './open-erasures.ts'

const concurrency = 64

/**
 * Returns the peers that may have blocks of these CIDs. Any member may have blocks, for example from an upload, and so
 * may a former holder that is no longer a member.
 */
async function holdersOf (components: EraseComponents, cids: readonly CID[]): Promise<readonly Holder[]> {
  const { consensus, members, monitor, removals } = components
  const records = await Promise.all(cids.map(async (cid) => await removals.get(cid)))
  const holders = new Map<string, Holder>()
  for (const id of [...await consensus.peerset.peers(), ...records.flatMap((each) => each?.pin.allocations ?? [])]) {
    const ping = monitor.latestPing(id)
    holders.set(id.toString(), { id, name: ping?.peerName ?? '', isTab: isTab(monitor, id) })
  }
  for (const { id, name, kind } of members()) holders.set(id.toString(), { id, name, isTab: kind === 'tab' })
  return [...holders.values()]
}

function resultOf (cid: CID, at: number, replies: ReadonlyMap<Holder, Reply>): EraseResult {
  const remaining: RemainingCopy[] = []
  for (const [{ id, name }, reply] of replies) {
    const reason = reasonOf(reply, at)
    const cause = 'cause' in reply ? `. Cause: ${reply.cause}` : ''
    if (reason !== undefined) remaining.push({ peer: id.toString(), name, reason, message: messages[reason] + cause })
  }
  const isErased = [...replies.values()].some((reply) => !('reason' in reply) && reply[at] === 'erased')
  return { cid, outcome: remaining.length > 0 ? 'incomplete' : isErased ? 'erased' : 'absent', remaining }
}

export async function* erasePins (
  components: EraseComponents & { readonly erasures: OpenErasures },
  given: readonly CID[],
  { signal }: AbortOptions = {}
): AsyncGenerator<EraseResult> {
  const abort = { signal }
  await catchUp(components, 'remove', abort)
  // Wait for the changes of the other peers, because one of them may just have removed a pin, or pinned it again.
  await hasAllChanges(components, abort)
  await components.removals.flush()
  const cids = distinct(given)
  for (let from = 0; from < cids.length; from += maxErased) {
    const targets = new Map<CID, Target>()
    for (const cid of cids.slice(from, from + maxErased)) {
      const target = await removedOf(components, await targetOf(components, [{ cid, maxDepth: -1 }], abort), abort)
      if (target[0]?.cid.equals(cid) === true) targets.set(cid, target)
      else yield { ...failure(cid, 'it is still pinned. Remove it with "pin rm" first'), remaining: [] }
    }
    if (targets.size === 0) continue
    // The pin may have expired, or have been removed by a server that writes no withdrawals.
    const removed = await Promise.all(
      Array.from(targets.keys(), async (cid) => (await components.removals.get(cid))?.pin)
    )
    await components.withdrawals.withdraw(removed.flatMap((pin) => pin && isShared(pin) ? pin.cid.toString() : []))
    const list = [...targets.values()]
    const holders = await holdersOf(components, list.flat().map(({ cid }) => cid))
    const replies = new Map<Holder, Reply>(holders.map((holder) => [holder, []]))
    await forEachConcurrently(holders, concurrency, async (holder) => {
      replies.set(holder, await eraseOn(components, holder, list, abort))
    })
    await components.erasures.record(list, replies)
    for (const [at, cid] of [...targets.keys()].entries()) yield resultOf(cid, at, replies)
  }
}
