/** Marks the blocks of a recorded pin, and decides whether its damage stops the collection. */
import type { CID } from 'multiformats/cid'
import { type AbortOptions, errorText } from '../../../../base/component.ts'
import { mayHaveLinks } from '../../../../model/blocks/block.ts'
import { BlockNotFoundError, UnreadablePinError } from '../../../../model/blocks/errors.ts'
import { walkDag } from '../../dag/dag-walk.ts'
import type { FinishedNodes } from '../../dag/finished-nodes.ts'
import { localBlock } from '../block-storage.ts'
import type { GcComponents, Root } from './gc-components.ts'
import { findLosses, type LostBlock, pathsText } from './lost-blocks.ts'
import { lossRemedy } from './visit-stored.ts'

/** The cluster or the application, which have separate pins. */
export interface PinOwner extends Partial<Pick<GcComponents, 'markIncomplete'>> {
  readonly has: (cid: CID) => Promise<boolean>
  readonly keep: (key: string) => void
}

interface MarkOptions extends AbortOptions {
  /** True if another damaged pin has already made the collection fail. Lost blocks are then not fetched. */
  readonly isRefused: boolean
  /** The nodes whose DAGs this collection has already marked. The pin's nodes are added if it is intact. */
  readonly finished: FinishedNodes
}

/**
 * Marks all blocks of a pin to be kept. Reads a block only if its links must be followed. Returns an error if a lost
 * block may have descendants, which then cannot be marked.
 */
export async function markPin (
  components: GcComponents,
  owner: PinOwner,
  pin: Root,
  options: MarkOptions
): Promise<UnreadablePinError | undefined> {
  const { signal, finished } = options
  const { storage, recovery } = components
  const { cid: root, maxDepth } = pin
  const get = async (cid: CID, _: AbortOptions, followsLinks: boolean): Promise<Uint8Array | undefined> => {
    if (!followsLinks) return undefined
    const stored = await localBlock(storage, cid)
    if (stored === undefined) throw new BlockNotFoundError(cid)
    return stored
  }
  try {
    await walkDag(root, get, {
      maxDepth,
      signal,
      concurrency: 8,
      onVisit: owner.keep,
      skips: (cid, node) => !mayHaveLinks(cid) || finished.has(node),
      onFinished: (nodes) => finished.add(nodes)
    })
    return undefined
  } catch (error) {
    signal?.throwIfAborted()
    if (!await owner.has(root)) return undefined
    // Ignore a failed write, because a full disk must not stop the collection that frees space on it.
    await owner.markIncomplete?.(root, errorText(error)).catch(() => {})
  }
  const [first, ...others] = await markDamagedPin(components, owner, pin, options)
  if (first === undefined || !await owner.has(root)) return undefined
  const fault = first.decodeError === undefined ? `block ${first.cid} is lost` : errorText(first.decodeError)
  const cause = `${fault}, which affects ${pathsText([first, ...others])}`
  return new UnreadablePinError(root, cause, recovery && lossRemedy(root))
}

/**
 * Marks the reachable blocks of a damaged pin, and fetches lost blocks from other peers to follow their links. Returns
 * the blocks that remain lost and may have descendants.
 */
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
