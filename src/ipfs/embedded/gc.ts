/** Garbage collection of the embedded store: mark and sweep, while pins and uploads continue. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../async/concurrently.ts'
import { FingerprintSet } from '../../collections/fingerprint-set.ts'
import { replacing } from '../../collections/override-methods.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import { printable } from '../../encoding/printable.ts'
import { errorCodeOf } from '../../error-codes.ts'
import { blockKey, mayHaveLinks } from '../block.ts'
import { checkDag } from '../dag/check-dag.ts'
import { walkDag } from '../dag/dag-walk.ts'
import { BlockNotFoundError, UnreadablePinError } from '../errors.ts'
import type { RepoGcKey } from '../ipfs.ts'
import type { AppRecords } from './app-records.ts'
import { type BlockStorage, existenceReader, linksOnly, localBlock } from './block-storage.ts'
import type { GcGuard, Sweep } from './gc-guard.ts'
import { findLosses, type LostBlock, pathsOf } from './lost-blocks.ts'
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
  /** Only a server has these. */
  readonly recovery?: GcRecovery | undefined
}

/** What a collection must know about earlier damage. */
export interface GcRecovery {
  /** Returns true if the owner has accepted the loss of this block of a pin. */
  readonly isAccepted: (root: CID, block: CID) => boolean
  /** Returns true while a damaged block outside of pins stops collections, because its next read may succeed. */
  readonly isAwaited: (block: CID) => boolean
  readonly hasUnclaimed: () => Promise<boolean>
  /** Keeps the unclaimed blocks, apart from those that pin records have `claimed`. */
  readonly keepUnclaimed: (sweep: Sweep, claimed: FingerprintSet, options: AbortOptions) => Promise<void>
}

export type Root = Pick<PinRecord, 'cid' | 'maxDepth'>

/** The cluster or the application, which have separate pins. */
interface PinOwner extends Partial<Pick<GcComponents, 'markIncomplete'>> {
  readonly has: (cid: CID) => Promise<boolean>
  readonly keep: (key: string) => void
}

/** The number of paths that an error names. */
const shownPaths = 5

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
  const { records, app, uploads, awaited, depthOf, markIncomplete, recovery } = components
  const markStored = async (cid: CID): Promise<void> =>
    await visitKept(components, { cid, maxDepth: -1 }, (block) => sweep.keep(blockKey(block)), options)
  for (const upload of uploads()) {
    if (upload instanceof FingerprintSet) sweep.keepAll(upload)
    else await markStored(upload)
  }
  await forEachConcurrently(awaited(), 8, async (cid) => {
    await markIfWhole(components, { cid, maxDepth: await depthOf(cid, options) }, sweep, options)
  })
  const claimed = await recovery?.hasUnclaimed() === true ? new FingerprintSet() : undefined
  const keep = (key: string): void => {
    sweep.keep(key)
    claimed?.add(key)
  }
  let refusal: UnreadablePinError | undefined
  const markOne = async (owner: PinOwner, pin: Root): Promise<void> => {
    const error = await markPin(components, owner, pin, { ...options, isRefused: refusal !== undefined })
    refusal ??= error
    // Otherwise the other pins must still claim their blocks, or these would be reported as unclaimed.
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
 * Returns a view for a walk below `root` that must not take a failed read for a missing block. Damaged leaves count as
 * stored. Another damaged block rejects, because its descendants would look like garbage.
 */
const withDamaged = ({ storage, recovery, fetch }: GcComponents, root: CID, isPin: boolean, options: AbortOptions) =>
  replacing(storage, {
    has: async (cid) => await storage.has(cid) || await storage.peekDamaged?.(cid) !== undefined,
    get: async (cid) => {
      const bytes = await storage.get(cid)
      const damaged = bytes === undefined ? await storage.peekDamaged?.(cid) : undefined
      if (damaged === undefined || recovery === undefined || recovery.isAccepted(root, cid)) return bytes
      if (damaged.isLeaf && cid.code === dagPb.code) return new Uint8Array()
      if (!isPin && !recovery.isAwaited(cid)) return undefined
      return await fetch(cid, options).catch(() => {
        options.signal?.throwIfAborted()
        const remedy = isPin ? lossRemedy(root) : 'try again in ten minutes, if the block is not readable before'
        throw new UnreadablePinError(root, `block ${cid} is damaged`, remedy)
      })
    }
  })

const lossRemedy = (root: CID): string =>
  `add its content again, start a peer that has it, or keep the rest with "pinswarm pin accept-loss ${root}"`

/** Like `visitStored`, for content that is kept without a pin record. `isPin` is true if the pinset lists it. */
export async function visitKept (
  components: GcComponents,
  root: Root & { readonly isPin?: boolean },
  visit: (cid: CID) => unknown,
  options: AbortOptions
): Promise<void> {
  await visitStored(withDamaged(components, root.cid, root.isPin === true, options), root, visit, options)
}

/**
 * Marks the blocks of a pin to be kept, but only if all of them are stored. A partial DAG is left over from a failed
 * fetch and may be removed.
 */
async function markIfWhole (components: GcComponents, root: Root, sweep: Sweep, options: AbortOptions): Promise<void> {
  const keys = new FingerprintSet()
  const reader = existenceReader(withDamaged(components, root.cid, true, options))
  const damage = await checkDag(root, reader, { signal: options.signal, onVisit: (key) => keys.add(key) })
  if (damage === undefined) sweep.keepAll(keys)
}

interface MarkOptions extends AbortOptions {
  /** True if the collection is already refused, so that nothing needs to be fetched. */
  readonly isRefused: boolean
}

/**
 * Marks all blocks of a pin to be kept. Reads a block only if its links must be followed. Returns an error if a lost
 * block may hide further ones.
 */
async function markPin (
  components: GcComponents,
  owner: PinOwner,
  pin: Root,
  options: MarkOptions
): Promise<UnreadablePinError | undefined> {
  const { signal } = options
  const { storage, recovery } = components
  const { cid: root, maxDepth } = pin
  const get = async (cid: CID, _: AbortOptions, followsLinks: boolean): Promise<Uint8Array | undefined> => {
    if (!followsLinks || !mayHaveLinks(cid)) return undefined
    const stored = await localBlock(storage, cid)
    if (stored === undefined) throw new BlockNotFoundError(cid)
    return stored
  }
  try {
    await walkDag(root, get, { maxDepth, signal, onVisit: owner.keep, concurrency: 8 })
    return undefined
  } catch (error) {
    signal?.throwIfAborted()
    if (!await owner.has(root)) return undefined
    // A full disk must not stop the collection that frees it.
    await owner.markIncomplete?.(root, errorText(error)).catch(() => {})
  }
  const [first, ...others] = await markDamagedPin(components, owner, pin, options)
  if (first === undefined || !await owner.has(root)) return undefined
  const paths = pathsOf([first, ...others])
  const more = paths.length > shownPaths ? ` and ${paths.length - shownPaths} more` : ''
  const fault = first.decodeError === undefined ? `block ${first.cid} is lost` : errorText(first.decodeError)
  const cause = `${fault}, which affects ${printable(paths.slice(0, shownPaths).join(', '))}${more}`
  return new UnreadablePinError(root, cause, recovery && lossRemedy(root))
}

/** Marks what can be reached with the help of other peers. Returns the lost blocks that may hide further ones. */
async function markDamagedPin (
  { storage, fetch, recovery }: GcComponents,
  { keep }: PinOwner,
  pin: Root,
  { signal, isRefused }: MarkOptions
): Promise<readonly LostBlock[]> {
  const hides = ({ cid, isLeaf }: LostBlock): boolean => !isLeaf && recovery?.isAccepted(pin.cid, cid) !== true
  const replace = async (block: LostBlock, options: AbortOptions): Promise<Uint8Array | undefined> => {
    if (isRefused || !hides(block)) return undefined
    const bytes = await fetch(block.cid, options).catch(() => undefined)
    isRefused ||= bytes === undefined
    return bytes
  }
  return (await findLosses(storage, pin, { signal, onVisit: keep, replace })).filter(hides)
}
