/** Copies files from an archive into a cluster. */
import type { CID } from 'multiformats/cid'
import { Mutex } from '../../base/async/mutex.ts'
import { FingerprintSet } from '../../base/collections/fingerprint-set.ts'
import type { AbortOptions } from '../../base/component.ts'
import { maxRemembered, nodeOf, type WalkStep } from '../../content/ipfs/dag/dag-walk.ts'
import { depthFirst } from '../../content/ipfs/dag/depth-first.ts'
import { inlineBlock, linksOf } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import type { ImportResult, PinImport } from '../../model/pin/editing.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { BackupFile, BlockArchive } from './archive.ts'
import { blocksIn, contentPins, depthConflict, IncompleteFileError, walkArchived } from './archive.ts'
import { backupFileOf, type BackupSource } from './back-up.ts'

export interface RestoreTarget extends BackupSource {
  /** Whether an online peer reports that it has the content of a pin. */
  readonly hasCopy: (cid: CID) => Promise<boolean>
  readonly pinImport: (request: PinImport) => Promise<ImportResult>
}

/**
 * The result of restoring a file:
 *
 * - `restored`: the pin was added.
 * - `too_few_copies`: the pin was added with fewer copies than its minimum.
 * - `repaired`: the pin existed, but the cluster had no copy of its content.
 * - `exists`: the cluster already had the pin and its content.
 */
export type RestoreOutcome = 'restored' | 'too_few_copies' | 'repaired' | 'exists'

/** What one restore has sent to its cluster. */
interface Transfers {
  /** The nodes whose whole DAG the cluster has accepted. A holder that lacks one fetches it from another holder. */
  readonly accepted: FingerprintSet
  /** Large pins are sent one at a time, so that each can leave out the blocks of the others. */
  readonly large: Mutex
}

const transfers = new WeakMap<RestoreTarget, Transfers>()
/** The size in bytes from which a pin is large. */
const largePin = 4 * 2 ** 20

/** Yields the root and the blocks below it, apart from those in `accepted`. */
async function* blocksOf (
  { cid: root, maxDepth, type }: Pin,
  archive: BlockArchive,
  accepted: FingerprintSet
): AsyncGenerator<Block> {
  if (type === 'meta-pin') return
  const get = blocksIn(archive)
  let count = 0
  const blocks = depthFirst<WalkStep>(
    { cid: root, depth: 0 },
    await get(root, {}),
    {
      children: ({ cid, depth }, bytes) =>
        depth === maxDepth
          ? []
          : linksOf(cid, bytes).filter((link) => !accepted.has(nodeOf(link))).map((link) => ({
            cid: link,
            depth: depth + 1
          })),
      // To limit memory use, the leaves of a large DAG are not all remembered, so a repeated leaf may be sent again.
      key: ({ cid, depth }) =>
        count > maxRemembered && archive.stat(cid)?.hasLinks === false
          ? undefined
          : `${nodeOf(cid)}/${Math.min(depth, maxDepth)}`
    },
    get,
    {}
  )
  for await (const block of blocks) {
    count++
    if (inlineBlock(block.cid) === undefined) yield block
  }
}

/** Sends a pin, and returns the number of its copies. */
async function send (
  request: Omit<PinImport, 'blocks'>,
  archive: BlockArchive,
  target: RestoreTarget
): Promise<number> {
  const known = transfers.get(target) ?? { accepted: new FingerprintSet(), large: new Mutex() }
  transfers.set(target, known)
  const sent = new FingerprintSet()
  async function* blocks (): AsyncGenerator<Block> {
    for await (const block of blocksOf(request.pin, archive, known.accepted)) {
      sent.add(nodeOf(block.cid))
      yield block
    }
  }
  async function run (): Promise<number> {
    const { copies } = await target.pinImport({ ...request, blocks: blocks() })
    // Other pins must not rely on one that keeps only some levels of its DAG, or that may expire in the meantime.
    if (copies > 0 && request.pin.maxDepth < 0 && request.pin.expireAt === undefined) known.accepted.addAll(sent)
    return copies
  }
  return await (request.size < largePin ? run() : known.large.run(run))
}

/** Restores a file. An existing pin is never changed, but gets its content back if the cluster has lost it. */
export async function restoreFile (
  file: BackupFile,
  archive: BlockArchive,
  target: RestoreTarget,
  options: AbortOptions = {}
): Promise<RestoreOutcome> {
  const { pin: root } = file
  const existing = await target.pinGet(root.cid)
  const conflict = existing && depthConflict(root, existing)
  if (conflict !== undefined) throw new IncompleteFileError(conflict)
  if (existing !== undefined && String(existing.reference) !== String(root.reference)) {
    for (const { cid } of contentPins(await backupFileOf(existing, target))) {
      if (await target.hasCopy(cid)) continue
      throw new IncompleteFileError('the cluster has a pin of it with other shards, and no copy. Remove that pin')
    }
    return 'exists'
  }
  // Check all parts first, so that an incomplete file leaves no shards behind.
  const needed: Array<Omit<PinImport, 'blocks'>> = []
  for (const pin of contentPins(file)) {
    const isPinned = (pin === root ? existing : await target.pinGet(pin.cid)) !== undefined
    if (!isPinned || !await target.hasCopy(pin.cid)) {
      needed.push({ pin, size: await walkArchived(pin, archive, options) })
    }
  }
  if (existing === undefined && root.type === 'meta-pin') needed.push({ pin: root, size: 0 })
  let hasTooFew = false
  for (const { pin, size } of needed) {
    const copies = await send({ pin, size }, archive, target)
    if (pin.type !== 'meta-pin' && copies < pin.replicationFactorMin) hasTooFew = true
  }
  if (needed.length === 0) return 'exists'
  return existing !== undefined ? 'repaired' : hasTooFew ? 'too_few_copies' : 'restored'
}
