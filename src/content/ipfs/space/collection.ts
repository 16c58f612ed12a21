/**
 * Measures and deletes the blocks that no pin needs. Garbage is deleted first. It is followed by the content of removed
 * pins ("removals") that the bin still keeps, oldest first.
 */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../base/async/concurrently.ts'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import { replacing } from '../../../base/collections/override-methods.ts'
import { type AbortOptions, errorText } from '../../../base/component.ts'
import { blockKey, inlineBlock } from '../../../model/blocks/block.ts'
import type { ErasedContent } from '../../../model/blocks/connector.ts'
import { FinishedNodes } from '../dag/finished-nodes.ts'
import { type BlockStorage, type ErasedBlock, storedSize } from '../embedded/block-storage.ts'
import type { Sweep } from '../embedded/gc-guard.ts'
import type { GcComponents, Root } from '../embedded/gc/gc-components.ts'
import { mark } from '../embedded/gc/gc.ts'
import { visitKept, visitStored } from '../embedded/gc/visit-stored.ts'
import { type Bin, binLifetime } from './bin.ts'

export interface CollectionComponents extends GcComponents {
  /** Yields the roots of unfinished uploads. Their blocks are garbage that is deleted only if the other garbage is too little. */
  readonly unfinished: () => Iterable<Root>
  readonly bin: Bin
  /** Yields the roots that have no pin record, but whose stored blocks are not garbage. */
  readonly inUse: (options: AbortOptions) => AsyncIterable<Root & { readonly isPin?: boolean }>
}

/** The number of bytes that a collection must free. A collection always deletes all garbage. */
export interface Goal {
  readonly bytes: number
  /**
   * After `bytes` have been freed, the collection deletes more content from the bin, as long as the total freed does
   * not exceed this many bytes. This makes collections less frequent.
   * @default 0
   */
  readonly upTo?: number | undefined
  /** Content that has been in the bin for less than this many ms is kept. @default 0 */
  readonly minAge?: number | undefined
  /** If true, nothing is deleted from the bin unless that frees enough space to reach `bytes`. @default false */
  readonly isAllOrNothing?: boolean | undefined
}

/**
 * The result of a collection. `garbage` and `bin` are the reclaimable bytes that remain, and `freed` is the number of
 * bytes deleted.
 */
export interface Outcome {
  readonly garbage: number
  readonly bin: number
  readonly freed: number
  /** The number of removed pins whose content was deleted from the bin to meet the goal. */
  readonly evicted: number
  /** Set if a block could not be deleted. */
  readonly failure: Error | undefined
}

/** A removed pin in the bin. `bytes` counts only the blocks that it shares with no current pin and no later removal. */
interface Removal {
  readonly time: number
  readonly bytes: number
}

const concurrency = 8

/** A collection in which the blocks that are in use have been marked. */
interface Marked {
  readonly sweep: Sweep
  /** Nodes whose whole DAG is marked. */
  readonly finished: FinishedNodes
  /** Marks the stored blocks of another DAG. */
  readonly keep: (root: Root) => Promise<void>
}

/** Runs `work` once the blocks that are in use have been marked. */
async function withSweep<T> (
  components: CollectionComponents,
  options: AbortOptions,
  work: (marked: Marked) => Promise<T>
): Promise<T> {
  const { app, guard, inUse } = components
  const sweep = guard.beginSweep()
  try {
    for await (const key of app.protectedBlocks(options)) sweep.keep(key)
    const finished = await mark(components, sweep, options)
    const keep = async (root: Root): Promise<void> =>
      await visitKept(components, root, (cid) => sweep.keep(blockKey(cid)), { ...options, finished })
    await forEachConcurrently(inUse(options), concurrency, keep)
    return await work({ sweep, finished, keep })
  } finally {
    sweep.end()
  }
}

/**
 * Runs a garbage collection, or only measures the reclaimable bytes if `goal` is undefined. Like `collectGarbage`,
 * throws UnreadablePinError before it deletes anything.
 */
export async function collect (
  components: CollectionComponents,
  goal: Goal | undefined,
  options: AbortOptions
): Promise<Outcome> {
  const { storage, bin } = components
  if (goal !== undefined) await storage.audit?.(options)
  return await withSweep(components, options, async (marked) => {
    const { sweep, keep } = marked
    let failure: Error | undefined
    /**
     * Records a failed deletion instead of throwing, so that the remaining blocks are still deleted. For example, the
     * deletion of a block that is stored in the database fails while the disk is full.
     */
    const skip = (cause: unknown): false => {
      failure ??= new Error(`failed to delete a block: ${errorText(cause)}`, { cause })
      return false
    }
    /**
     * Returns the total size of the blocks that are neither marked as in use nor in `spared`. If there is a goal, also
     * deletes these blocks.
     */
    const sweepAll = async (...spared: readonly FingerprintSet[]): Promise<number> => {
      let total = 0
      await forEachConcurrently(storage.all(), concurrency, async (cid) => {
        options.signal?.throwIfAborted()
        const key = blockKey(cid)
        if (sweep.has(key) || spared.some((keys) => keys.has(key))) return
        const size = await storedSize(storage, cid)
        if (goal === undefined || await sweep.remove(key, () => storage.delete(cid)).catch(skip)) total += size
      })
      return total
    }
    let since = bin.now - binLifetime
    const { removals, blocks } = await measureBin(components, marked, since, options)
    const unfinished = { keys: new FingerprintSet(), bytes: 0 }
    for (const root of components.unfinished()) {
      await visitStored(storage, root, async (cid) => {
        const key = blockKey(cid)
        if (sweep.has(key) || blocks.has(key) || unfinished.keys.has(key)) return
        unfinished.keys.add(key)
        const size = await storedSize(storage, cid)
        unfinished.bytes += size
      }, options)
    }
    const garbage = await sweepAll(blocks, unfinished.keys)
    let freed = goal === undefined ? 0 : garbage
    if (goal !== undefined && freed < goal.bytes && unfinished.bytes > 0) {
      freed += await sweepAll(blocks)
      unfinished.bytes = 0
    }
    const evicted = goal === undefined ? 0 : countEvictions(removals, goal, freed, bin.now)
    const last = removals[evicted - 1]
    if (last !== undefined) {
      since = last.time + 1
      await forEachConcurrently(bin.entries(since), concurrency, keep)
      freed += await sweepAll()
    }
    // Ignore errors, which can occur on a full disk. Leftover bin entries are harmless, because they protect no blocks.
    await bin.forget(since).catch(() => {})
    return {
      garbage: (goal === undefined ? garbage : 0) + unfinished.bytes,
      bin: bytesOf(removals.slice(evicted)),
      freed,
      evicted,
      failure
    }
  })
}

const bytesOf = (removals: readonly Removal[]): number => removals.reduce((sum, { bytes }) => sum + bytes, 0)

/**
 * Returns the removals whose deletion would free space, oldest first, and the keys of the blocks that only the bin
 * keeps.
 */
async function measureBin (
  components: CollectionComponents,
  { sweep, finished: marked }: Marked,
  since: number,
  options: AbortOptions
): Promise<{ readonly removals: readonly Removal[], readonly blocks: FingerprintSet }> {
  const { storage, bin } = components
  const removals: Removal[] = []
  const blocks = new FingerprintSet()
  // The nodes of the bin have a set of their own, because their blocks are only measured, not marked.
  const measured = new FinishedNodes()
  const finished = {
    has: (node: string) => marked.has(node) || measured.has(node),
    add: (nodes: readonly string[]) => measured.add(nodes)
  }
  for await (const entry of bin.entries(since)) {
    let bytes = 0
    await visitKept(components, entry, async (cid) => {
      const key = blockKey(cid)
      if (sweep.has(key) || blocks.has(key)) return
      blocks.add(key)
      const size = await storedSize(storage, cid)
      bytes += size
    }, { ...options, finished })
    if (bytes > 0) removals.push({ time: entry.time, bytes })
  }
  return { removals: removals.toReversed(), blocks }
}

/** Returns how many of the oldest removals must be deleted to meet the goal, given `freed` bytes of deleted garbage. */
function countEvictions (removals: readonly Removal[], goal: Goal, freed: number, now: number): number {
  const { bytes: needed, upTo = 0, minAge = 0, isAllOrNothing = false } = goal
  if (freed >= needed || (isAllOrNothing && freed + bytesOf(removals) < needed)) return 0
  let count = 0
  for (const { time, bytes } of removals) {
    if (now - time < minAge || (freed >= needed && freed + bytes > upTo)) break
    freed += bytes
    count++
  }
  return count
}

/** Deletes the blocks that only these roots use, and removes the roots from the bin. Call `storage.audit` first. */
export async function erase (
  components: CollectionComponents,
  roots: readonly Root[],
  options: AbortOptions
): Promise<readonly ErasedContent[]> {
  const { storage, bin } = components
  const keys = new Set(roots.map(({ cid }) => blockKey(cid)))
  const isErased = ({ cid }: Root): boolean => keys.has(blockKey(cid))
  return await withSweep(components, options, async ({ sweep, keep }) => {
    for await (const entry of bin.entries()) if (!isErased(entry)) await keep(entry)
    const results: ErasedContent[] = []
    const dags: Erasable[] = []
    const remove = async (cid: CID): Promise<boolean> => await sweep.remove(blockKey(cid), () => storage.delete(cid))
    for (const root of roots) dags.push(await erasableOf(storage, root, options))
    for (const { root, blocks } of dags) {
      let [deleted, shared] = [0, 0]
      // Delete children before their parents, so that a retry after a crash can still reach the remaining blocks.
      for (const { cid } of blocks.toReversed()) {
        options.signal?.throwIfAborted()
        if (await remove(cid)) deleted++
        else if (await storage.has(cid) || await storage.peekDamaged?.(cid) !== undefined) shared++
      }
      results.push({ deleted, shared, isStored: await storage.has(root.cid) })
    }
    // If a block of these DAGs is lost, its descendants cannot be told apart from other garbage, so delete all garbage.
    if (dags.some(({ hidesBlocks }) => hidesBlocks)) { for await (const cid of storage.all()) await remove(cid) }
    await bin.forget(bin.now, isErased)
    const erased = dags.flatMap(({ blocks }) => blocks).filter(({ cid }) => !sweep.has(blockKey(cid)))
    const isKnown = dags.every(({ isWhole }) => isWhole)
    // A purge can find an older copy of a deleted block and put it back in the store. If that happens, delete the block
    // again and repeat the purge.
    for (let isPurged = storage.purge === undefined; !isPurged;) {
      await (isKnown && storage.purgeOnly !== undefined ? storage.purgeOnly(erased) : storage.purge?.())
      isPurged = true
      for (const { cid } of erased) if (await remove(cid)) isPurged = false
    }
    return results
  })
}

interface Erasable {
  readonly root: Root
  readonly blocks: ErasedBlock[]
  /** False if a block with links is missing or damaged, so that `blocks` lacks its descendants. */
  isWhole: boolean
  /**
   * True if descendants of a missing or damaged block may be stored. A missing root does not count, because the content
   * has then usually never been on this peer.
   */
  hidesBlocks: boolean
}

async function erasableOf (storage: BlockStorage, root: Root, options: AbortOptions): Promise<Erasable> {
  const dag: Erasable = { root, blocks: [], isWhole: true, hidesBlocks: false }
  const get = async (cid: CID): Promise<Uint8Array | undefined> => {
    const bytes = await storage.get(cid)
    const damaged = bytes === undefined ? await storage.peekDamaged?.(cid) : undefined
    if (bytes !== undefined || damaged?.isLeaf === true) return bytes
    dag.isWhole = false
    dag.hidesBlocks ||= damaged !== undefined || !cid.equals(root.cid)
    return undefined
  }
  await visitStored(replacing(storage, { get }), root, async (cid) => {
    if (inlineBlock(cid) === undefined) dag.blocks.push({ cid, size: await storedSize(storage, cid) || undefined })
  }, options)
  return dag
}
