/** Where an embedded IPFS keeps its blocks. Blocks are found by multihash: CIDv0 and v1 of one content are one block. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { blockKey, inlineBlock, mayHaveLinks } from '../block.ts'
import { BlockNotFoundError, StorageFullError } from '../errors.ts'
import type { Block } from '../ipfs.ts'

/** Handles a corrupt or unreadable block. It must call `remove`, after which `has` is false for that block. */
export type DamageHandler = (remove: () => Promise<void>) => Promise<void>

export interface BlockStorage {
  /** Bytes that were checked against the CID; undefined where there are none, or broken ones. */
  get: (cid: CID) => Promise<Uint8Array | undefined>
  /** True where there seem to be such bytes; only `get` checks them. */
  has: (cid: CID) => Promise<boolean>
  /**
   * Survives a kill of the process once it resolves. StorageFullError beyond the limit; a block that is there already
   * costs nothing.
   */
  put: (block: Block) => Promise<void>
  /**
   * Resolves when everything that was put before is on the disk itself, and survives power loss. Absent where every
   * `put` does so, or nothing can.
   */
  readonly sync?: (() => Promise<void>) | undefined
  /** True where it was there. */
  delete: (cid: CID) => Promise<boolean>
  /** Every block, as a raw CIDv1 of its multihash. */
  all: () => AsyncIterable<CID>
  /** Bytes in use. */
  size: () => Promise<bigint>
  /** Bytes that may be in use. */
  readonly storageMax: bigint
  /**
   * Bytes that the disk still has, whatever `storageMax` allows; undefined where that is not known. @default it is not
   * known
   */
  readonly diskFree?: (() => Promise<bigint | undefined>) | undefined
  /** Sets the handler for damaged blocks that `get` finds. Absent if blocks cannot be damaged. */
  readonly onDamage?: ((handler: DamageHandler) => void) | undefined
  close: () => Promise<void>
}

/** Ends when the page or process does. */
export class MemoryBlockStorage implements BlockStorage {
  readonly storageMax: bigint
  readonly #blocks = new Map<string, Block>()
  #size = 0n

  constructor (storageMax = 10n * 1024n ** 3n) {
    this.storageMax = storageMax
  }

  async get (cid: CID): Promise<Uint8Array | undefined> {
    return this.#blocks.get(blockKey(cid))?.bytes
  }

  async has (cid: CID): Promise<boolean> {
    return this.#blocks.has(blockKey(cid))
  }

  async put ({ cid, bytes }: Block): Promise<void> {
    if (this.#blocks.has(blockKey(cid))) return
    const size = this.#size + BigInt(bytes.length)
    if (size > this.storageMax) throw new StorageFullError(this.#size, this.storageMax)
    this.#blocks.set(blockKey(cid), { cid, bytes })
    this.#size = size
  }

  async delete (cid: CID): Promise<boolean> {
    this.#size -= BigInt(this.#blocks.get(blockKey(cid))?.bytes.length ?? 0)
    return this.#blocks.delete(blockKey(cid))
  }

  async *all (): AsyncGenerator<CID> {
    for (const { cid } of this.#blocks.values()) yield CID.createV1(raw.code, cid.multihash)
  }

  async size (): Promise<bigint> {
    return this.#size
  }
  async close (): Promise<void> {}
}

/** A block that is stored, or that its CID holds. */
export const localBlock = async (storage: Pick<BlockStorage, 'get'>, cid: CID): Promise<Uint8Array | undefined> =>
  inlineBlock(cid) ?? await storage.get(cid)

/** Throws BlockNotFoundError unless the block is stored. Reads and returns it only if its links are needed. */
export async function requireBlock (
  storage: BlockStorage,
  cid: CID,
  followsLinks: boolean
): Promise<Uint8Array | undefined> {
  const isRead = followsLinks && mayHaveLinks(cid)
  const bytes = isRead ? await localBlock(storage, cid) : inlineBlock(cid)
  if (bytes === undefined && (isRead || !await storage.has(cid))) throw new BlockNotFoundError(cid)
  return bytes
}
