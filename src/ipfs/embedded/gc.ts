/** Garbage collection of the embedded store: mark and sweep, while pins and uploads continue. */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../async/concurrently.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import { DecodeError } from '../../errors.ts'
import { blockKey, mayHaveLinks } from '../block.ts'
import { walkDag } from '../dag/dag-walk.ts'
import { BlockNotFoundError, UnreadablePinError } from '../errors.ts'
import type { RepoGcKey } from '../ipfs.ts'
import { type BlockStorage, localBlock, requireBlock } from './block-storage.ts'
import type { GcGuard, Sweep } from './gc-guard.ts'
import type { PinRecord, PinRecords } from './pin-records.ts'

export interface GcComponents {
  readonly storage: BlockStorage
  readonly records: PinRecords
  readonly guard: GcGuard
  /** Returns the block keys of each upload that may not have been pinned yet. */
  readonly uploads: () => Iterable<ReadonlySet<string>>
  /** Returns the roots that are waiting to be pinned. */
  readonly awaited: () => Iterable<CID>
  /**
   * Fetches a block that is missing from a pinned DAG, without storing it. Storing it could deadlock, because the write
   * might wait for this garbage collection to free space. The block is stored later, when the pin is repaired.
   */
  readonly fetch: (cid: CID, options: AbortOptions) => Promise<Uint8Array>
  readonly markIncomplete: (cid: CID, reason: string) => Promise<void>
}

/**
 * Removes the blocks that no pin or upload needs. The keys of the needed blocks are held in memory, at about 100 bytes
 * per block. Throws UnreadablePinError, before anything is removed, if the links of a pinned block cannot be
 * determined.
 */
export async function* collectGarbage (components: GcComponents, options: AbortOptions): AsyncGenerator<RepoGcKey> {
  const { storage, records, guard, uploads, awaited } = components
  const sweep = guard.beginSweep()
  try {
    for (const keys of uploads()) for (const key of keys) sweep.keep(key)
    await forEachConcurrently(awaited(), 8, async (cid) => {
      await markIfWhole(storage, cid, sweep, options)
    })
    for await (const record of records.all(options)) await markPin(components, record, sweep, options)
    for await (const cid of storage.all()) {
      options.signal?.throwIfAborted()
      try {
        if (await sweep.remove(blockKey(cid), () => storage.delete(cid))) yield { key: cid, error: '' }
      } catch (error) {
        yield { key: cid, error: errorText(error) }
      }
    }
  } finally {
    sweep.end()
  }
}

/**
 * Marks the blocks of a DAG to be kept, but only if all of them are stored. A partial DAG is left over from a failed
 * fetch and may be removed.
 */
async function markIfWhole (storage: BlockStorage, root: CID, sweep: Sweep, { signal }: AbortOptions): Promise<void> {
  const keys: string[] = []
  try {
    await walkDag(
      root,
      async (cid, _, followsLinks) => await requireBlock(storage, cid, followsLinks),
      { maxDepth: -1, signal, onVisit: (key) => keys.push(key), concurrency: 8 }
    )
  } catch (error) {
    if (error instanceof BlockNotFoundError || error instanceof DecodeError) return
    throw error
  }
  for (const key of keys) sweep.keep(key)
}

/** Marks all blocks of a pin to be kept. Reads a block only if its links must be followed. */
async function markPin (
  { storage, records, fetch, markIncomplete }: GcComponents,
  { cid: root, maxDepth }: PinRecord,
  sweep: Sweep,
  { signal }: AbortOptions
): Promise<void> {
  try {
    await walkDag(root, async (cid, options, followsLinks) => {
      if (!followsLinks || !mayHaveLinks(cid)) return undefined
      const stored = await localBlock(storage, cid)
      if (stored !== undefined) return stored
      await markIncomplete(root, new BlockNotFoundError(cid).message)
      return await fetch(cid, options)
    }, { maxDepth, signal, onVisit: sweep.keep, concurrency: 8 })
  } catch (error) {
    signal?.throwIfAborted()
    const isUnpinned = (await records.get(root)).maxDepth === undefined
    if (isUnpinned) return
    await markIncomplete(root, errorText(error))
    throw new UnreadablePinError(root, error)
  }
}
