/** Garbage collection of the embedded store: mark and sweep, while pins and uploads continue. */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../../base/async/concurrently.ts'
import { yieldEvery } from '../../../../base/async/turns.ts'
import { FingerprintSet } from '../../../../base/collections/fingerprint-set.ts'
import { type AbortOptions, errorText } from '../../../../base/component.ts'
import { errorCodeOf } from '../../../../base/error-codes.ts'
import { blockKey } from '../../../../model/blocks/block.ts'
import type { RepoGcKey } from '../../../../model/blocks/connector.ts'
import type { UnreadablePinError } from '../../../../model/blocks/errors.ts'
import { FinishedNodes } from '../../dag/finished-nodes.ts'
import { linksOnly } from '../block-storage.ts'
import type { Sweep } from '../gc-guard.ts'
import type { GcComponents, Root } from './gc-components.ts'
import { markPin, type PinOwner } from './mark-pin.ts'
import { markIfWhole, markUpload, visitKept } from './visit-stored.ts'

/** Number of stored blocks that the sweep examines in one turn of the event loop. */
const blocksPerTurn = 128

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
  const reading = { ...components, storage: linksOnly(storage) }
  await storage.audit?.(options)
  const sweep = guard.beginSweep()
  try {
    for await (const key of app.protectedBlocks(options)) sweep.keep(key)
    for await (const pin of components.unrecorded?.(options) ?? []) {
      await markIfWhole(reading, pin, sweep, options)
    }
    await mark(reading, sweep, options)
    const pause = yieldEvery(blocksPerTurn)
    for await (const cid of storage.all()) {
      await pause()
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

/**
 * Marks the blocks of all uploads, of the cluster's pins, and of the application's pins and MFS. Returns nodes whose
 * whole DAG is marked.
 */
export async function mark (components: GcComponents, sweep: Sweep, options: AbortOptions): Promise<FinishedNodes> {
  const { records, app, uploads, awaited, depthOf, markIncomplete, recovery } = components
  const markStored = async (cid: CID): Promise<void> =>
    await visitKept(components, { cid, maxDepth: -1 }, (block) => sweep.keep(blockKey(block)), options)
  for (const upload of [...uploads(), ...components.guard.covered()]) {
    if (upload instanceof FingerprintSet) sweep.keepAll(upload)
    else await markUpload(components, upload, sweep, options)
  }
  await forEachConcurrently(awaited(), 8, async (cid) => {
    await markIfWhole(components, { cid, maxDepth: await depthOf(cid, options) }, sweep, options)
  })
  const claimed = await recovery?.hasUnclaimed() === true ? new FingerprintSet() : undefined
  const keep = (key: string): void => {
    sweep.keep(key)
    claimed?.add(key)
  }
  const finished = new FinishedNodes()
  let refusal: UnreadablePinError | undefined
  const markOne = async (owner: PinOwner, pin: Root): Promise<void> => {
    const error = await markPin(components, owner, pin, { ...options, finished, isRefused: refusal !== undefined })
    refusal ??= error
    // If the store has unclaimed blocks, throw only after all pins have been marked. Otherwise, the blocks of the
    // remaining pins would be missing from `claimed`, and would be reported as unclaimed.
    if (refusal !== undefined && claimed === undefined) throw refusal
  }
  const has = async (cid: CID): Promise<boolean> => (await records.get(cid)).maxDepth !== undefined
  for await (const record of records.all(options)) {
    await (record.isDamaged === true ? markStored(record.cid) : markOne({ has, keep, markIncomplete }, record))
  }
  const application: PinOwner = { has: async (cid) => await app.pinOf(cid) !== undefined, keep }
  for await (const pin of app.pins(options)) await markOne(application, pin)
  if (claimed !== undefined) await recovery?.keepUnclaimed(sweep, claimed, options)
  if (refusal !== undefined) throw refusal
  // As in kubo, MFS may link to content that is not stored.
  for await (const cid of app.roots(options)) await markStored(cid)
  // Sync the deletions of pin records first. If a power loss restored a record whose blocks are gone, that record would
  // block all later collections.
  await records.syncDeletions().catch((error: unknown) => {
    if (errorCodeOf(error) !== 'out_of_space') throw error
  })
  return finished
}
