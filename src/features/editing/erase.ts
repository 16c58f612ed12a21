/** Erases removed pins on every peer, and reports where their content may remain. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { within } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import { isAuthorizationError } from '../../cluster/errors.ts'
import { isTab } from '../../cluster/members/peer-profile.ts'
import { catchUp, failure, hasAllChanges } from '../../cluster/pins/bulk.ts'
import { distinct } from '../../model/blocks/block.ts'
import type { EraseResult, RemainingCopy } from '../../model/pin/editing.ts'
import { remainingReasons } from '../../model/pin/editing.ts'
import { isShared } from '../../model/pin/sharing.ts'
import { maxErased } from '../../network/rpc/method-schemas.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import { type EraseComponents, removedOf, type Target, targetOf } from './erase-here.ts'

const concurrency = 64
/**
 * The time limit in ms for erasing on one peer. It is long, because the peer must walk all of its pins to find the
 * blocks that they share with the erased content.
 */
const eraseTimeout = 3_600_000

const messages: Readonly<Record<RemainingCopy['reason'], string>> = {
  offline: 'it is offline. Erase the CID again when it is back',
  kubo: 'it uses kubo, which deletes blocks only in a garbage collection. Run "ipfs gc", and erase the CID again',
  unsupported: 'it runs Go IPFS Cluster or an earlier pinswarm. Run "ipfs gc"',
  tab: 'it is a browser tab. Clear the site data in that browser',
  untrusted: 'it does not trust the contacted machine. Erase the CID through a machine that it trusts',
  pinned: 'its pinset still has the CID. Check "health sync" there, and erase the CID again',
  shared:
    'another file, version, removed file or upload uses some or all of its blocks, which remain. Remove and erase that one only if it also has the unwanted content',
  error: 'the request failed. Erase the CID again'
}

interface Holder {
  readonly id: PeerId
  readonly name: string
  readonly isTab: boolean
}

/** A peer's reply to an erase request: the state of each target, or the reason why the whole request failed. */
type Reply = readonly string[] | { readonly reason: RemainingCopy['reason'], readonly cause?: string }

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

async function eraseOn (
  components: EraseComponents,
  { id, isTab }: Holder,
  targets: readonly Target[],
  abort: AbortOptions
): Promise<Reply> {
  if (isTab) return { reason: 'tab' }
  const { rpc, clock } = components
  let isOnline = false
  try {
    // Make a quick call first, so that an offline peer does not cost the long `eraseTimeout`.
    await timedCall(components, id, 'Cluster.Version', {}, abort)
    isOnline = true
    return await within(
      clock,
      eraseTimeout,
      abort,
      async (limited) => await rpc.call(id, 'IPFSConnector.Erase', targets, limited)
    )
  } catch (error) {
    abort.signal?.throwIfAborted()
    if (!isOnline) return { reason: 'offline' }
    if (isAuthorizationError(error)) return { reason: 'untrusted' }
    if (errorCodeOf(error) === 'unknown_method') return { reason: 'unsupported' }
    return { reason: 'error', cause: errorText(error) }
  }
}

function resultOf (cid: CID, at: number, replies: ReadonlyMap<Holder, Reply>): EraseResult {
  const remaining: RemainingCopy[] = []
  let isErased = false
  for (const [{ id, name }, reply] of replies) {
    const state = 'reason' in reply ? reply.reason : reply[at]
    if (state === 'erased') isErased = true
    else if (state !== 'absent') {
      const reason = remainingReasons.find((known) => known === state) ?? 'error'
      const message = messages[reason] + ('cause' in reply ? `. Cause: ${reply.cause}` : '')
      remaining.push({ peer: id.toString(), name, reason, message })
    }
  }
  return { cid, outcome: remaining.length > 0 ? 'incomplete' : isErased ? 'erased' : 'absent', remaining }
}

export async function* erasePins (
  components: EraseComponents,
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
    for (const [at, cid] of [...targets.keys()].entries()) yield resultOf(cid, at, replies)
  }
}
