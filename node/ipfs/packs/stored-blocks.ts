/** Finds, reads, writes and deletes single blocks, and reports the damaged ones. */
import type { CID } from 'multiformats/cid'
import { KeyedLock } from '../../../src/async/keyed-lock.ts'
import { errorText } from '../../../src/component.ts'
import { blockKey, inlineBlock, matchesCid } from '../../../src/ipfs/block.ts'
import type { BlockInfo } from '../../../src/ipfs/embedded/block-storage.ts'
import type { Block } from '../../../src/ipfs/ipfs.ts'
import { lacksDescriptors } from '../../system/files.ts'
import { cidOfKey } from '../block-key.ts'
import type { Admission } from './admission.ts'
import type { CompactionContext } from './compaction.ts'
import { type Entry, isSameLocation } from './index-values.ts'
import { fitsInRecord } from './records.ts'

type ReadFault = 'corrupt' | { readonly error: unknown }

export class StoredBlocks {
  readonly #context: CompactionContext
  readonly #admission: Admission
  readonly #locks = new KeyedLock()
  /** Blocks whose deletion failed. They count as missing, because LevelDB may still apply a failed batch. */
  readonly #halfDeleted = new Set<string>()

  constructor (context: CompactionContext, admission: Admission) {
    this.#context = context
    this.#admission = admission
  }

  async peek (cid: CID): Promise<BlockInfo | undefined> {
    const key = blockKey(cid)
    const entry = this.#halfDeleted.has(key) ? undefined : await this.#locate(key)
    return entry === undefined || this.#isUnreadable(entry) ? undefined : entry
  }

  /** Returns the valid entry of a block. */
  async #locate (key: string, invalid?: Entry): Promise<Entry | undefined> {
    const { index, reader, writer } = this.#context
    const entry = writer.pending.get(key) ?? await index.get(key)
    if (entry === undefined || isSameLocation(invalid, entry)) return undefined
    // Compaction may have moved the block since the index was read.
    return await reader.isValid(entry) ? entry : await this.#locate(key, entry)
  }

  async get (cid: CID): Promise<Uint8Array | undefined> {
    const key = blockKey(cid)
    let failed: Entry | undefined
    for (;;) {
      const entry = this.#halfDeleted.has(key) ? undefined : await this.#locate(key)
      if (entry === undefined) return undefined
      const result = await this.#read(cid, entry)
      if (result instanceof Uint8Array) return result
      // One failure proves nothing: compaction may have moved the block, or its disk may have been mounted again.
      if (isSameLocation(failed, entry)) return await this.#reportDamage(cid, entry, result)
      failed = entry
    }
  }

  async #read (cid: CID, entry: Entry): Promise<Uint8Array | ReadFault> {
    try {
      const bytes = await this.#context.reader.read(entry)
      return await matchesCid(cid, bytes) ? bytes : 'corrupt'
    } catch (error) {
      if (lacksDescriptors(error) || this.#context.signal.aborted) throw error
      return { error }
    }
  }

  async #reportDamage (cid: CID, entry: Entry, fault: ReadFault): Promise<undefined> {
    const { index, reader, writer, log, onDamage } = this.#context
    const key = blockKey(cid)
    // The reader reports a missing pack, whose blocks are available again as soon as it returns.
    if (this.#isUnreadable(entry) || !await reader.isValid(entry, 0)) return
    await onDamage(async () => {
      const pack = index.packs.get(entry.pack)
      pack?.unreadable.add(entry.offset)
      if (fault !== 'corrupt') return log.warn('failed to read block %s: %s', cid, errorText(fault.error))
      if (writer.pending.has(key)) await writer.commit()
      await index.drop([{ key, entry }])
      pack?.unreadable.delete(entry.offset)
      log.warn('removed corrupt block %s from disk', cid)
    })
  }

  #isUnreadable ({ pack, offset }: Entry): boolean {
    return this.#context.index.packs.get(pack)?.unreadable.has(offset) === true
  }

  async put (block: Block): Promise<void> {
    if (inlineBlock(block.cid) !== undefined) return
    if (!fitsInRecord(block)) throw new RangeError(`block ${block.cid} is too large, or has an unknown hash function`)
    const key = blockKey(block.cid)
    for (;;) {
      const growth = await this.#locks.run(key, () => this.#store(key, block))
      if (growth === undefined) return
      await this.#admission.waitForRoom(block.bytes.length, growth)
    }
  }

  /** If the block has to wait for space, returns the bytes by which it would grow the store. */
  async #store (key: string, { cid, bytes }: Block): Promise<number | undefined> {
    const { reader, writer } = this.#context
    const entry = await this.#locate(key)
    const stored = entry && !this.#halfDeleted.has(key) ? await reader.read(entry).catch(() => undefined) : undefined
    if (stored === undefined || Buffer.compare(stored, bytes) !== 0) {
      const growth = bytes.length - (entry?.size ?? 0)
      const disk = this.#admission.diskFor(bytes.length, growth)
      if (disk === undefined) return growth
      await writer.append({ key, cid, bytes, disk, growth })
    }
    this.#halfDeleted.delete(key)
    return undefined
  }

  async delete (cid: CID): Promise<boolean> {
    const { index, disks, writer } = this.#context
    const key = blockKey(cid)
    return await this.#locks.run(key, async () => {
      disks.requireAll()
      if (writer.pending.has(key)) await writer.commit()
      this.#halfDeleted.add(key)
      const existed = await index.delete(key)
      this.#halfDeleted.delete(key)
      return existed
    })
  }

  async *all (): AsyncGenerator<CID> {
    const { index, writer } = this.#context
    const pending = new Set(writer.pending.keys())
    for (const key of pending) yield cidOfKey(key)
    for await (const chunk of index.entries()) {
      for (const { key, entry } of chunk) {
        if (pending.has(key)) continue
        if (index.packs.get(entry.pack)?.isPresent === true || await this.#locate(key)) yield cidOfKey(key)
      }
    }
  }
}
