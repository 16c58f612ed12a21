/** Asks one peer to erase content. */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import { isAuthorizationError } from '../../cluster/errors.ts'
import { type RemainingCopy, remainingReasons } from '../../model/pin/editing.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { EraseComponents, Target } from './erase-here.ts'

/**
 * The time limit in ms for erasing on one peer. It is long, because the peer must walk all of its pins to find the
 * blocks that they share with the erased content.
 */
const eraseTimeout = 3_600_000

export const messages: Readonly<Record<RemainingCopy['reason'], string>> = {
  offline: 'it is offline, and erases the content when it is back',
  kubo: 'it uses kubo, which deletes blocks only in a garbage collection. Run "ipfs gc --local" there',
  unsupported: 'it runs Go IPFS Cluster or an earlier pinswarm. Run "ipfs gc"',
  tab: 'it is a browser tab. Clear the site data in that browser',
  untrusted: 'it does not trust the contacted machine. Erase the CID through a machine that it trusts',
  pinned: 'its pinset still has the CID. It erases the content once it has caught up',
  shared:
    'another file, version, removed file or upload uses some or all of its blocks, which remain. Remove and erase that one only if it also has the unwanted content',
  error: 'the request failed, and will be repeated'
}

export interface Holder {
  readonly id: PeerId
  readonly name: string
  readonly isTab: boolean
}

/** A peer's reply to an erase request: the state of each target, or the reason why the whole request failed. */
export type Reply = readonly string[] | { readonly reason: RemainingCopy['reason'], readonly cause?: string }

/** Returns the reason why the target at an index remains, or undefined if the peer no longer has it. */
export function reasonOf (reply: Reply, at: number): RemainingCopy['reason'] | undefined {
  const state = 'reason' in reply ? reply.reason : reply[at]
  if (state === 'erased' || state === 'absent') return undefined
  return remainingReasons.find((known) => known === state) ?? 'error'
}

export async function eraseOn (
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
