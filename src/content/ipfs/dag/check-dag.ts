/** Checks whether the blocks of a DAG are stored locally. Fetches nothing. */
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { AbortOptions } from '../../../base/component.ts'
import { inlineBlock, isSupportedCodec, mayHaveLinks } from '../../../model/blocks/block.ts'
import type { IpfsConnector } from '../../../model/blocks/connector.ts'
import { BlockNotFoundError, UnsupportedCodecError } from '../../../model/blocks/errors.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { walkDag, type WalkOptions } from './dag-walk.ts'

export type BlockResult = Uint8Array | Error | undefined

export interface BlockReader {
  /**
   * Returns the verified bytes, undefined for a missing block, or an error for a corrupt or unreadable one. Returns true
   * instead if the block and all of its descendants have been checked before.
   */
  readonly get: (cid: CID, options: AbortOptions, depth: number) => Promise<BlockResult | true>
  /**
   * Tests whether a block exists. If this function is set, a block is read and hashed only if its links are needed. All
   * other blocks only have to exist.
   */
  readonly has?: ((cid: CID) => Promise<boolean>) | undefined
}

export interface Damage {
  /** One of the bad blocks. A block that can have links is preferred, because its descendants could not be checked. */
  readonly block: CID
  /** The error of the first bad block. */
  readonly error: Error
  /** The number of missing or unreadable blocks that were found. */
  readonly missing: number
  readonly corrupt: number
}

export interface CheckOptions
  extends Pick<WalkOptions, 'signal' | 'concurrency' | 'onVisit' | 'onBlock' | 'skips' | 'stack'>
{
  /** Like `WalkOptions.onFinished`, but only called if no damage was found. */
  readonly onIntact?: WalkOptions['onFinished']
  /**
   * Called after each bad block. The check continues only if it returns true.
   * @default the check stops at the first bad block
   */
  readonly onDamage?: ((damage: Damage) => boolean | Promise<boolean>) | undefined
  /** If true, the check rejects when the links of a block cannot be followed. @default false */
  readonly isStrict?: boolean | undefined
}

export const isCorrupt = (error: unknown): boolean => error instanceof Error && error.name === 'CorruptBlockError'

/** Reads and hashes a local block. It rejects only if the IPFS node does not respond. */
export const readHashed = async (
  connector: Pick<IpfsConnector, 'blockGetLocal'>,
  cid: CID,
  options: AbortOptions
): Promise<BlockResult> =>
  await connector.blockGetLocal(cid, options).catch((error: unknown) => {
    if (error instanceof Error && /^(CorruptBlock|Ipfs|Decode)Error$/.test(error.name)) return error
    throw error
  })

/** Returns a reader that hashes every block. */
export const hashingReader = (connector: Pick<IpfsConnector, 'blockGetLocal'>): BlockReader => ({
  get: async (cid, options) => await readHashed(connector, cid, options)
})

/** Checks the blocks of a DAG, and returns the damage found. Returns undefined if all blocks are present. */
export async function checkDag (
  { cid: root, maxDepth }: Pick<Pin, 'cid' | 'maxDepth'>,
  reader: BlockReader,
  { onDamage, onIntact, isStrict = false, concurrency = 8, ...options }: CheckOptions
): Promise<Damage | undefined> {
  let damage = undefined as Damage | undefined
  const onFinished = onIntact && ((nodes: readonly string[]) => damage === undefined ? onIntact(nodes) : undefined)
  await walkDag(root, async (cid, abort, followsLinks, depth) => {
    if (isStrict && followsLinks && !isSupportedCodec(cid)) throw new UnsupportedCodecError(cid)
    const isRead = reader.has === undefined || (followsLinks && mayHaveLinks(cid))
    const found = inlineBlock(cid) ?? await (isRead ? reader.get(cid, abort, depth) : reader.has(cid))
    if (found === true) return undefined
    if (found instanceof Uint8Array) return found
    const corrupt = Number(isCorrupt(found))
    damage = {
      block: damage === undefined || damage.block.code === raw.code ? cid : damage.block,
      error: damage?.error ?? (found instanceof Error ? found : new BlockNotFoundError(cid)),
      missing: (damage?.missing ?? 0) + 1 - corrupt,
      corrupt: (damage?.corrupt ?? 0) + corrupt
    }
    if (await onDamage?.(damage) !== true) throw damage.error
    return undefined
  }, { ...options, maxDepth, concurrency, onFinished, ignoreBroken: !isStrict }).catch((error: unknown) => {
    options.signal?.throwIfAborted()
    if (error !== damage?.error) throw error
  })
  return damage
}
