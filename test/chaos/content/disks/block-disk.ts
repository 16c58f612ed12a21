/** The simulated disk that holds the blocks of one peer, and the block storage on it. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { createHash } from 'node:crypto'
import type { Store } from '../../../../src/base/store/store.ts'
import type { BlockInfo, BlockStorage, DamageHandler } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { blockKey, isPbLeaf, linksOf } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { StorageFullError } from '../../../../src/model/blocks/errors.ts'
import type { ProcessState } from '../../simulation/process-state.ts'

/**
 * `deleted` is the product's decision. `destroyed` is its doing too, but no caller has asked the storage to delete the
 * block. `unsynced` is a power loss, and `damaged` is any injected fault of the disk.
 */
export type LossCause = 'deleted' | 'destroyed' | 'unsynced' | 'damaged'

/** The part of a storage that is in the peer's folder. */
export interface DiskCopy {
  /** Puts the copy back. Returns the keys of the newer blocks that survive outside the folder. */
  readonly restore: () => readonly string[]
}

const verified = new WeakSet<Block>()

function hashes (block: Block): boolean {
  if (verified.has(block)) return true
  const isIntact = createHash('sha256').update(block.bytes).digest().equals(block.cid.multihash.digest)
  if (isIntact) verified.add(block)
  return isIntact
}

export const largeDisk = 10_000_000

export class BlockDisk {
  /** `full` rejects new blocks. `failed` also reads none, but keeps them. */
  state: 'working' | 'full' | 'failed' = 'working'
  /** True from the time that the disk is emptied until an operator accepts it. */
  isUnknown = false
  /** The storage limit in bytes. */
  capacity = largeDisk
  /** The storage limit that `heal` restores. */
  normalCapacity = largeDisk
  /** Called when a write is rejected for lack of space. */
  onFull: () => void = () => {}
  /** The number of blocks that the product has written or deleted. */
  changes = 0
  /** Called after an intact block has gone. */
  onLoss: (key: string, cause: LossCause) => void = () => {}
  onPowerLoss: () => void = () => {}
  /** Called when blocks that counted as missing are available again. */
  onGrowth: () => void = () => {}
  /** Can delay each read. */
  onRead: (() => Promise<void>) | undefined
  /** Can change the bytes that a read at this position has returned. The stored bytes stay intact. */
  misread: ((bytes: Uint8Array, position: number) => void) | undefined
  readonly #blocks = new Map<string, Block>()
  readonly #unsynced = new Set<string>()
  /** The blocks that were damaged and not written since. The peer cannot know of that without reading them. */
  protected readonly damaged = new Set<string>()

  get size (): number {
    return [...this.#blocks.values()].reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  /** Like `size`, but always includes the damaged blocks that the store keeps. */
  get used (): number {
    return this.size
  }

  /** Returns true if the stored bytes of a block match its hash. */
  isIntact (key: string): boolean {
    const block = this.#blocks.get(key)
    return block !== undefined && hashes(block)
  }

  isDamaged (key: string): boolean {
    return this.damaged.has(key)
  }

  snapshot (): ReadonlyMap<string, Block> {
    return new Map(this.#blocks)
  }

  restore (snapshot: ReadonlyMap<string, Block>): void {
    for (const key of new Set([...this.#blocks.keys(), ...snapshot.keys()])) {
      this.replace(key, snapshot.get(key), 'damaged')
    }
  }

  backUp (): DiskCopy {
    const snapshot = this.snapshot()
    return {
      restore: () => {
        this.restore(snapshot)
        this.#unsynced.clear()
        return []
      }
    }
  }

  /** Returns the keys of the intact blocks that can be reached from a root. */
  keysBelow (cid: CID, depth: number): readonly string[] {
    const key = blockKey(cid)
    const block = this.isIntact(key) ? this.#blocks.get(key) : undefined
    if (block === undefined) return []
    return [key, ...depth === 0 ? [] : linksOf(cid, block.bytes).flatMap((link) => this.keysBelow(link, depth - 1))]
  }

  /** Stands for a replaced or unmounted disk, which a peer can notice without reading its blocks. */
  empty (cause: LossCause): void {
    for (const key of this.#blocks.keys()) this.replace(key, undefined, cause)
    this.damaged.clear()
    this.isUnknown = true
  }

  corrupt (key: string): void {
    const block = this.#blocks.get(key)
    if (block !== undefined) {
      this.replace(key, { cid: block.cid, bytes: new Uint8Array(block.bytes.length) }, 'damaged')
    }
  }

  cutPower (random: () => number): void {
    for (const key of this.#unsynced) if (random() < 0.5) this.replace(key, undefined, 'unsynced')
    this.#unsynced.clear()
    this.onPowerLoss()
  }

  heal (): void {
    this.capacity = this.normalCapacity
    this.state = 'working'
    this.misread = undefined
  }

  /** Returns a storage for one process. It treats corrupt and unreadable blocks as the storage of a Node.js peer does. */
  open (life: ProcessState, _records?: Store): BlockStorage {
    const blocks = this.#blocks
    const limit = (): bigint => BigInt(this.capacity)
    let onDamage: DamageHandler = async (remove) => await remove()
    const unreadable = new Set<string>()
    /** A sync covers only the blocks that this process has written or reused. */
    const written = new Set<string>()
    const size = (): bigint => BigInt(this.size)
    const infoOf = (cid: CID): BlockInfo | undefined => {
      const bytes = blocks.get(blockKey(cid))?.bytes
      return bytes && { size: bytes.length, isLeaf: isPbLeaf(bytes) }
    }
    const requireWorking = async (): Promise<void> => {
      await life.pass()
      if (this.state === 'failed') throw new Error('EIO: i/o error')
      if (this.isUnknown) throw new Error('the disk was replaced')
    }
    const storage: BlockStorage = {
      get storageMax () {
        return limit()
      },
      get: async (cid) => {
        await this.onRead?.()
        await life.pass()
        const key = blockKey(cid)
        const block = blocks.get(key)
        if (this.state === 'failed' || (block !== undefined && (!hashes(block) || this.#isMisread(block)))) {
          if (!unreadable.has(key)) await onDamage(async () => void unreadable.add(key))
          return undefined
        }
        if (unreadable.delete(key)) this.onGrowth()
        return block?.bytes
      },
      has: async (cid) => {
        await life.pass()
        return this.state !== 'failed' && !unreadable.has(blockKey(cid)) && blocks.has(blockKey(cid))
      },
      peek: async (cid) => await storage.has(cid) ? infoOf(cid) : undefined,
      hasAtomicBlocks: () => true,
      peekDamaged: async (cid) => await storage.has(cid) ? undefined : infoOf(cid),
      put: async ({ cid, bytes }) => {
        await requireWorking()
        const key = blockKey(cid)
        unreadable.delete(key)
        written.add(key)
        if (this.isIntact(key)) return
        if (this.state === 'full' || (!blocks.has(key) && this.size + bytes.length > this.capacity)) {
          this.onFull()
          throw new StorageFullError(size(), size())
        }
        blocks.set(key, { cid, bytes: bytes.slice() })
        this.#unsynced.add(key)
        this.damaged.delete(key)
        this.changes++
      },
      sync: async () => {
        await requireWorking()
        for (const key of written) this.#unsynced.delete(key)
        written.clear()
      },
      reuse: async (cid) => void written.add(blockKey(cid)),
      check: requireWorking,
      delete: async (cid) => {
        await requireWorking()
        if (!blocks.has(blockKey(cid))) return false
        this.replace(blockKey(cid), undefined, 'deleted')
        this.changes++
        return true
      },
      all: async function* () {
        await requireWorking()
        for (const { cid } of blocks.values()) yield CID.createV1(raw.code, cid.multihash)
      },
      size: async () => size(),
      diskFree: async () => this.state === 'full' ? 0n : undefined,
      onDamage: (handler) => void (onDamage = handler),
      close: async () => {}
    }
    return storage
  }

  #isMisread ({ bytes }: Block): boolean {
    const read = Uint8Array.from(bytes)
    this.misread?.(read, 0)
    return Buffer.compare(read, bytes) !== 0
  }

  protected replace (key: string, block: Block | undefined, cause: LossCause): void {
    const wasIntact = this.isIntact(key)
    if (block === undefined) this.#blocks.delete(key)
    else this.#blocks.set(key, block)
    if (!wasIntact || this.isIntact(key)) return
    if (cause === 'damaged') this.damaged.add(key)
    this.onLoss(key, cause)
  }
}
