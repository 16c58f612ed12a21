/** Walks the DAG of content that has no pin record. Any of its blocks may be missing. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { FingerprintSet } from '../../../../base/collections/fingerprint-set.ts'
import { replacing } from '../../../../base/collections/override-methods.ts'
import type { AbortOptions } from '../../../../base/component.ts'
import { blockKey, inlineBlock, mayHaveLinks } from '../../../../model/blocks/block.ts'
import { UnreadablePinError } from '../../../../model/blocks/errors.ts'
import { checkDag } from '../../dag/check-dag.ts'
import { walkDag } from '../../dag/dag-walk.ts'
import type { FinishedNodes } from '../../dag/finished-nodes.ts'
import { type BlockStorage, existenceReader, localBlock, storedSize } from '../block-storage.ts'
import type { Sweep } from '../gc-guard.ts'
import type { GcComponents, Root } from './gc-components.ts'
import { findLosses, pathsText } from './lost-blocks.ts'

const waitRemedy = 'try again in ten minutes, if the block is not readable before'

export interface VisitOptions extends AbortOptions {
  /**
   * The nodes to skip, because the caller has already visited their DAGs. The walk adds its nodes to this set if it could
   * follow all links.
   */
  readonly finished?: Pick<FinishedNodes, 'has' | 'add'> | undefined
}

/** Calls `visit` for each block of a DAG that can be reached through stored blocks. Fetches nothing. */
export async function visitStored (
  storage: BlockStorage,
  { cid: root, maxDepth }: Root,
  visit: (cid: CID) => unknown,
  { signal, finished }: VisitOptions
): Promise<void> {
  let isWhole = true
  await walkDag(root, async (cid, _, followsLinks) => {
    await visit(cid)
    if (!followsLinks || !mayHaveLinks(cid)) return undefined
    const bytes = await localBlock(storage, cid)
    isWhole &&= bytes !== undefined
    return bytes
  }, {
    maxDepth,
    signal,
    concurrency: 8,
    ignoreBroken: true,
    skips: finished && ((_, node) => finished.has(node)),
    onFinished: finished && ((nodes) => isWhole ? finished.add(nodes) : undefined)
  })
}

/**
 * Wraps the storage for a walk of the DAG of `root`, so that a damaged block is not mistaken for a missing one. A
 * damaged leaf counts as stored. Any other damaged block is fetched when it is read. If that fetch fails, the read
 * rejects, because the block's descendants would otherwise look like garbage.
 */
function withDamaged (
  { storage, recovery, fetch }: GcComponents,
  root: CID,
  isPin: boolean,
  options: AbortOptions
): BlockStorage {
  const get = async (cid: CID, attempts = 3): Promise<Uint8Array | undefined> => {
    const bytes = await storage.get(cid)
    if (bytes !== undefined || recovery === undefined || recovery.isAccepted(root, cid)) return bytes
    const damaged = await storage.peekDamaged?.(cid)
    if (damaged === undefined) {
      if (!await storage.has(cid)) return undefined
      // A concurrent read has found the block intact in the meantime, so read it again.
      if (attempts > 1) return await get(cid, attempts - 1)
    } else if (damaged.isLeaf && cid.code === dagPb.code) return new Uint8Array()
    else if (!isPin && !recovery.isAwaited(cid)) return undefined
    return await fetch(cid, options).catch(async () => {
      options.signal?.throwIfAborted()
      if (!isPin) throw new UnreadablePinError(root, `block ${cid} is damaged`, waitRemedy)
      const paths = await pathsBelow(storage, root, cid, options)
      throw new UnreadablePinError(root, `block ${cid} is damaged${paths}`, lossRemedy(root))
    })
  }
  // Call `storage.has` again at the end. If a concurrent read finds a damaged block intact between the first two calls,
  // neither of them reports the block.
  const has = async (cid: CID): Promise<boolean> =>
    await storage.has(cid) || await storage.peekDamaged?.(cid) !== undefined || await storage.has(cid)
  return replacing(storage, { get, has })
}

/**
 * Returns the text `, which affects <paths>` for the error message about a damaged block. Returns an empty string if
 * the block has become readable in the meantime.
 */
async function pathsBelow (storage: BlockStorage, root: CID, block: CID, { signal }: AbortOptions): Promise<string> {
  const lost = await findLosses(storage, { cid: root, maxDepth: -1 }, { signal, replace: async () => undefined })
  const found = lost.filter(({ cid }) => blockKey(cid) === blockKey(block))
  return found.length === 0 ? '' : `, which affects ${pathsText(found)}`
}

export const lossRemedy = (root: CID): string =>
  `add its content again, start a machine that has it, or give up those paths with "pinswarm pin accept-loss ${root}"`

/**
 * Like `visitStored`, but does not mistake damaged blocks for missing ones. Used for content that garbage collection
 * keeps although it has no pin record. `isPin` is true if the content is in the pinset.
 */
export async function visitKept (
  components: GcComponents,
  root: Root & { readonly isPin?: boolean },
  visit: (cid: CID) => unknown,
  options: VisitOptions
): Promise<void> {
  await visitStored(
    withDamaged(components, root.cid, root.isPin === true, { signal: options.signal }),
    root,
    visit,
    options
  )
}

/**
 * Marks the blocks of a finished upload to be kept, because they may be the only copy of the content.
 *
 * Rejects if a block that may have links is not found while part of the storage is unreliable (`isInDoubt`). The upload
 * stored all of its blocks, so that block may still exist in the unreliable part.
 */
export async function markUpload (
  components: GcComponents,
  cid: CID,
  sweep: Sweep,
  options: AbortOptions
): Promise<void> {
  const { storage } = components
  const isInDoubt = storage.isInDoubt?.() === true
  await visitKept(components, { cid, maxDepth: -1 }, async (block) => {
    sweep.keep(blockKey(block))
    if (!isInDoubt || !mayHaveLinks(block) || inlineBlock(block) !== undefined) return
    if (await storedSize(storage, block) > 0) return
    throw new UnreadablePinError(cid, `block ${block} may be in a damaged part of a pack`, waitRemedy)
  }, options)
}

/**
 * Marks the blocks of a pin to be kept, but only if all of them are stored. A partial DAG is left over from a failed
 * fetch and may be removed.
 */
export async function markIfWhole (
  components: GcComponents,
  root: Root,
  sweep: Sweep,
  options: AbortOptions
): Promise<void> {
  const keys = new FingerprintSet()
  const reader = existenceReader(withDamaged(components, root.cid, true, options))
  const damage = await checkDag(root, reader, { signal: options.signal, onVisit: (key) => keys.add(key) })
  if (damage === undefined) sweep.keepAll(keys)
}
