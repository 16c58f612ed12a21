/** Erases removed content on this peer. Serves `IPFSConnector.Erase`. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import type { AbortOptions } from '../../base/component.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { hasChangesOf } from '../../cluster/members/known-changes.ts'
import { shardsOf } from '../../cluster/pins/shards.ts'
import type { ErasedContent } from '../../model/blocks/connector.ts'
import type { DagRoot } from '../../network/rpc/methods.ts'
import { unpinNow } from './local-unpin.ts'
import type { RemovalLog } from './removal-log.ts'

export type EraseComponents = EditorContext & { readonly removals: RemovalLog }

/** The root of some content, followed by its parts if it is sharded. */
export type Target = readonly DagRoot[]

type State = 'erased' | 'absent' | 'pinned' | 'shared' | 'kubo'

/**
 * The interval in ms at which an erase request checks whether this peer has unpinned the content. After `maxPolls`
 * checks (10 s), it stops waiting for the removals to arrive and for the tracker to apply them.
 */
const pollInterval = 100
const maxPolls = 100
const concurrency = 16

/**
 * Looks up the root and the parts of a target in this peer's removal log. Returns `given` if the log has no record of
 * the root.
 */
export async function targetOf (
  { connector, removals }: EraseComponents,
  given: Target,
  abort: AbortOptions
): Promise<Target> {
  const [root, ...known] = given
  const pin = root && (await removals.get(root.cid, abort))?.pin
  if (pin === undefined) return given
  const { cid, type, reference, maxDepth } = pin
  if (type !== 'meta-pin' || reference === undefined) return [{ cid, maxDepth }, ...known]
  // Read the list of shards only locally. It must not be fetched, because the other peers are erasing it.
  const list = await connector.blockGetLocal(reference, abort)
  const shards = list === undefined ? [] : await shardsOf({ blockGet: async () => list }, reference, abort)
  const parts = new Map(known.map((part) => [part.cid.toString(), part]))
  parts.set(reference.toString(), { cid: reference, maxDepth: 0 })
  for (const shard of shards) {
    parts.set(shard.toString(), { cid: shard, maxDepth: (await removals.get(shard, abort))?.pin.maxDepth ?? -1 })
  }
  return [{ cid, maxDepth: -1 }, ...parts.values()]
}

/** Returns the roots that are not in the pinset. */
export async function removedOf ({ consensus }: EraseComponents, roots: Target, abort: AbortOptions): Promise<Target> {
  const isPinned = await Promise.all(roots.map(async ({ cid }) => await consensus.log.pinset.has(cid, abort)))
  return roots.filter((_, at) => isPinned[at] === false)
}

async function untilUnpinned ({ tracker, clock }: EraseComponents, roots: Target, abort: AbortOptions): Promise<void> {
  const isOver = async (cid: CID): Promise<boolean> =>
    ['unpinned', 'unpin_error'].includes((await tracker.status(cid, abort)).status)
  let polls = 0
  for (const { cid } of roots) {
    while (!await isOver(cid)) {
      if (++polls > maxPolls) return
      await clock.sleep(pollInterval, abort)
    }
  }
}

/**
 * Erases all roots in one call, so that blocks that they share with each other are deleted too. With kubo, which cannot
 * erase, it only checks whether the roots are still stored.
 */
async function eraseRoots (
  components: EraseComponents,
  roots: Target,
  abort: AbortOptions
): Promise<ReadonlyMap<string, ErasedContent | undefined>> {
  const { connector } = components
  const results = new Map<string, ErasedContent | undefined>()
  await forEachConcurrently(roots, concurrency, async ({ cid }) => {
    if (connector.properties.canErase) return void await unpinNow(components, cid, abort)
    const isStored = await connector.blockGetLocal(cid, abort) !== undefined
    results.set(cid.toString(), { deleted: 0, shared: 0, isStored })
  })
  if (!connector.properties.canErase || roots.length === 0) return results
  const erased = await connector.erase(roots, abort)
  return new Map(roots.map(({ cid }, at) => [cid.toString(), erased[at]]))
}

/** Erases the targets on this peer, and returns the state of each. Never erases a CID that is in the local pinset. */
export async function eraseHere (
  components: EraseComponents,
  given: readonly Target[],
  { caller, signal }: AbortOptions & { readonly caller: PeerId }
): Promise<readonly State[]> {
  const { self, connector, consensus: { log }, removals } = components
  const abort = { signal }
  // Bring the pinset up to date first. This peer may store the blocks even if neither the pin nor its removal has
  // reached it yet.
  await log.confirm?.(abort)
  // A pin that has not arrived yet may use some of the blocks.
  if (!caller.equals(self) && !await hasChangesOf(components, caller, abort)) return given.map(() => 'pinned')
  await untilUnpinned(components, given.flat(), abort)
  await removals.flush()
  const plans = await Promise.all(given.map(async (each) => {
    const target = await targetOf(components, each, abort)
    const removed = await removedOf(components, target, abort)
    return removed[0] === target[0] ? { removed, hasPinnedParts: removed.length < target.length } : undefined
  }))
  const roots = new Map(plans.flatMap((plan) => plan?.removed ?? []).map((root) => [root.cid.toString(), root]))
  const results = await eraseRoots(components, [...roots.values()], abort)
  const states = plans.map((plan): State => {
    if (plan === undefined) return 'pinned'
    const found = plan.removed.flatMap(({ cid }) => results.get(cid.toString()) ?? [])
    const remains = found.some(({ isStored, shared }) => isStored || shared > 0)
    if (remains && !connector.properties.canErase) return 'kubo'
    if (remains || plan.hasPinnedParts) return 'shared'
    return found.some(({ deleted }) => deleted > 0) ? 'erased' : 'absent'
  })
  // Delete the removal records, unless kubo still has the content. In that case, the next erase request needs the
  // records to find the parts.
  await removals.forget(
    plans.flatMap((plan, at) => states[at] === 'kubo' ? [] : plan?.removed ?? []).map(({ cid }) => cid)
  )
  return states
}
