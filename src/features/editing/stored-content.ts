/** Finds out whether this peer still stores the blocks of content that is no longer pinned. */
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { within } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import type { ContentState } from '../../model/pin/editing.ts'
import { pinWith } from '../../model/pin/pin.ts'
import type { DagRoot } from '../../network/rpc/methods.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'

const concurrency = 8

async function isStored (connector: PeerConnector, root: DagRoot, abort: AbortOptions): Promise<boolean> {
  if (root.isRestored === true) await connector.keepForRestore(root, abort)
  return await connector.isWhole({ ...pinWith(root.cid), ...root }, { ...abort, onBytes: () => {} })
}

/** Checks the local IPFS node without fetching. Roots that are not checked in time stay `unknown`. */
export async function localContent (
  { connector, clock, log }: Pick<PeerContext, 'connector' | 'clock' | 'log'>,
  roots: readonly DagRoot[],
  options: AbortOptions
): Promise<readonly ContentState[]> {
  const states = roots.map((): ContentState => 'unknown')
  const failed = (error: unknown): void => log.debug('failed to check for stored content:', errorText(error))
  await within(clock, responseTimeout * 2 / 3, options, async (limited) => {
    // Check all root blocks first, so that a few large DAGs do not use up the time of the others.
    for (const isFirst of [true, false]) {
      await forEachConcurrently(roots.entries(), concurrency, async ([at, root]) => {
        if (states[at] !== 'unknown' || limited.signal?.aborted === true) return
        await isStored(connector, isFirst ? { ...root, maxDepth: 0 } : root, limited).then((isThere) => {
          if (!isThere) states[at] = 'missing'
          else if (!isFirst || root.maxDepth === 0) states[at] = 'present'
        }, failed)
      })
    }
  }).catch(failed)
  return [...states]
}
