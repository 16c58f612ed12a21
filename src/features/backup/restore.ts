/** Copies files from an archive into a cluster. */
import type { CID } from 'multiformats/cid'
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

async function* blocksOf ({ cid: root, maxDepth, type }: Pin, archive: BlockArchive): AsyncGenerator<Block> {
  if (type === 'meta-pin') return
  const get = blocksIn(archive)
  let count = 0
  const blocks = depthFirst<WalkStep>(
    { cid: root, depth: 0 },
    await get(root, {}),
    {
      children: ({ cid, depth }, bytes) =>
        depth === maxDepth ? [] : linksOf(cid, bytes).map((link) => ({ cid: link, depth: depth + 1 })),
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
    const { copies } = await target.pinImport({ pin, size, blocks: blocksOf(pin, archive) })
    if (pin.type !== 'meta-pin' && copies < pin.replicationFactorMin) hasTooFew = true
  }
  if (needed.length === 0) return 'exists'
  return existing !== undefined ? 'repaired' : hasTooFew ? 'too_few_copies' : 'restored'
}
