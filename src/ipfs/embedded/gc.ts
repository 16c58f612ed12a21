/** Garbage collection of the embedded store: mark and sweep, while pins and uploads continue. */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../async/concurrently.ts'
import { FingerprintSet } from '../../collections/fingerprint-set.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import { errorCodeOf } from '../../error-codes.ts'
import { blockKey, mayHaveLinks } from '../block.ts'
import { checkDag } from '../dag/check-dag.ts'
import { walkDag } from '../dag/dag-walk.ts'
import { BlockNotFoundError, UnreadablePinError } from '../errors.ts'
import type { RepoGcKey } from '../ipfs.ts'
import type { AppRecords } from './app-records.ts'
import { type BlockStorage, existenceReader, linksOnly, localBlock } from './block-storage.ts'
import type { GcGuard, Sweep } from './gc-guard.ts'
import type { PinRecord, PinRecords } from './pin-records.ts'

export interface GcComponents {
  readonly storage: BlockStorage
  readonly records: PinRecords
  readonly app: AppRecords
  readonly guard: GcGuard
  /** Returns the block keys, or the root, of each upload that may not have been pinned yet. */
  readonly uploads: () => Iterable<FingerprintSet | CID>
  /** Returns the roots that are waiting to be pinned. */
  readonly awaited: () => Iterable<CID>
  /** Yields the needed pins that have no record. After a start, the tracker may not have queued them yet. */
  readonly unrecorded?: ((options: AbortOptions) => AsyncIterable<Root>) | undefined
  /** Returns the depth of a pin that is waiting. */
  readonly depthOf: (cid: CID, options: AbortOptions) => Promise<number>
  /**
   * Fetches a block that is missing from a pinned DAG, without storing it. Storing it could deadlock, because the write
   * might wait for this garbage collection to free space. The block is stored later, when the pin is repaired.
   */
  readonly fetch: (cid: CID, options: AbortOptions) => Promise<Uint8Array>
  readonly markIncomplete: (cid: CID, reason: string) => Promise<unknown>
}

export type Root = Pick<PinRecord, 'cid' | 'maxDepth'>

/** The cluster or the application, which have separate pins. */
interface PinOwner extends Partial<Pick<GcComponents, 'markIncomplete'>> {
  readonly has: (cid: CID) => Promise<boolean>
}

/** A block cannot be deleted because it is in use. Helia's error for this case has the same name. */
export class BlockPinnedError extends Error {
  override name = 'BlockPinnedError'
  constructor (cid: CID) {
    super(`block ${cid} is used by a pin, by MFS or by an upload; remove that use before deleting the block`)
  }
}

/**
 * Removes the blocks that no pin or upload needs. Takes up to 11 bytes of memory per needed block. Throws
 * UnreadablePinError, before anything is removed, if the links of a pinned block cannot be determined.
 */
export async function* collectGarbage (components: GcComponents, options: AbortOptions): AsyncGenerator<RepoGcKey> {
  const { storage, app, guard } = components
  await storage.audit?.(options)
  const sweep = guard.beginSweep()
  try {
    for await (const key of app.protectedBlocks(options)) sweep.keep(key)
    for await (const pin of components.unrecorded?.(options) ?? []) {
      await markIfWhole(linksOnly(storage), pin, sweep, options)
    }
    await mark({ ...components, storage: linksOnly(storage) }, sweep, options)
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

/** Deletes blocks in order. Throws BlockPinnedError at the first block that a pin or an upload needs. */
export async function deleteUnpinned (
  components: GcComponents,
  cids: readonly CID[],
  options: AbortOptions
): Promise<void> {
  const sweep = components.guard.beginSweep()
  try {
    await mark(components, sweep, options)
    for (const cid of cids) {
      const remove = async (): Promise<boolean> => await components.storage.delete(cid).then(() => true)
      if (!await sweep.remove(blockKey(cid), remove)) throw new BlockPinnedError(cid)
    }
  } finally {
    sweep.end()
  }
}

/** Marks the blocks of all uploads, of the cluster's pins, and of the application's pins and MFS. */
export async function mark (components: GcComponents, sweep: Sweep, options: AbortOptions): Promise<void> {
  const { storage, records, app, uploads, awaited, depthOf, markIncomplete } = components
  const markStored = async (cid: CID): Promise<void> =>
    await visitStored(storage, { cid, maxDepth: -1 }, (block) => sweep.keep(blockKey(block)), options)
  for (const upload of uploads()) {
    if (upload instanceof FingerprintSet) sweep.keepAll(upload)
    else await markStored(upload)
  }
  await forEachConcurrently(awaited(), 8, async (cid) => {
    await markIfWhole(storage, { cid, maxDepth: await depthOf(cid, options) }, sweep, options)
  })
  const cluster: PinOwner = { has: async (cid) => (await records.get(cid)).maxDepth !== undefined, markIncomplete }
  for await (const record of records.all(options)) await markPin(components, cluster, record, sweep, options)
  const application: PinOwner = { has: async (cid) => await app.pinOf(cid) !== undefined }
  for await (const pin of app.pins(options)) await markPin(components, application, pin, sweep, options)
  // As in kubo, MFS may link to content that is not stored.
  for await (const cid of app.roots(options)) await markStored(cid)
  // A pin record that returned after a power loss, without its blocks, would stop all later collections.
  await records.syncDeletions().catch((error: unknown) => {
    if (errorCodeOf(error) !== 'out_of_space') throw error
  })
}

/** Calls `visit` for each block of a DAG that can be reached through stored blocks. Fetches nothing. */
export async function visitStored (
  storage: BlockStorage,
  { cid: root, maxDepth }: Root,
  visit: (cid: CID) => unknown,
  { signal }: AbortOptions
): Promise<void> {
  await walkDag(root, async (cid, _, followsLinks) => {
    await visit(cid)
    return followsLinks && mayHaveLinks(cid) ? await localBlock(storage, cid) : undefined
  }, { maxDepth, signal, concurrency: 8, ignoreBroken: true })
}

/**
 * Marks the blocks of a DAG to be kept, but only if all of them are stored. A partial DAG is left over from a failed
 * fetch and may be removed.
 */
async function markIfWhole (storage: BlockStorage, root: Root, sweep: Sweep, { signal }: AbortOptions): Promise<void> {
  const keys = new FingerprintSet()
  const damage = await checkDag(root, existenceReader(storage), { signal, onVisit: (key) => keys.add(key) })
  if (damage === undefined) sweep.keepAll(keys)
}

/** Marks all blocks of a pin to be kept. Reads a block only if its links must be followed. */
async function markPin (
  { storage, fetch }: GcComponents,
  { has, markIncomplete }: PinOwner,
  { cid: root, maxDepth }: Root,
  sweep: Sweep,
  { signal }: AbortOptions
): Promise<void> {
  try {
    await walkDag(root, async (cid, options, followsLinks) => {
      if (!followsLinks || !mayHaveLinks(cid)) return undefined
      const stored = await localBlock(storage, cid)
      if (stored !== undefined) return stored
      await markIncomplete?.(root, new BlockNotFoundError(cid).message)
      return await fetch(cid, options)
    }, { maxDepth, signal, onVisit: sweep.keep, concurrency: 8 })
  } catch (error) {
    signal?.throwIfAborted()
    if (!await has(root)) return
    await markIncomplete?.(root, errorText(error))
    throw new UnreadablePinError(root, error)
  }
}
