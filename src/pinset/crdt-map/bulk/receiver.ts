/**
 * Merges the blocks of a bulk sync in large batches as they arrive. Blocks arrive oldest first, so the receiver cannot
 * yet tell whether a new block belongs to the DAG. Each block is therefore held back until a later block links to it,
 * or until the stream ends.
 */
import type { CID } from 'multiformats/cid'
import { DecodeError } from '../../../base/errors.ts'
import type { DeltaBlock } from '../../crdt/block.ts'
import { readBlock } from '../../crdt/block.ts'
import { maxLinks } from '../../crdt/limits.ts'
import { multihashKey } from '../../crdt/names.ts'
import type { BlockMerger } from '../store/stored-map.ts'
import type { SyncResponse } from './frames.ts'

/** A batch is merged once its blocks total this many bytes. */
const maxGroupBytes = 4 * 1024 * 1024
/**
 * Maximum number of received blocks that are held back because no later block links to them yet. With an honest sender,
 * there is one such block per concurrent writer.
 */
const maxUnlinked = 512
const maxUnlinkedBytes = 16 * 1024 * 1024
/**
 * Maximum number of non-head blocks that may still be unreferenced when the stream ends. A few are expected, because
 * the sender may receive new blocks during the sync.
 */
const maxUnlinkedAtEnd = 64
/**
 * Number of blocks by which a stream may exceed the count announced in its `plan` frame. The sender may receive new
 * blocks during the sync.
 */
const maxUnplanned = 4096
const maxPlan = 20_000_000
/** Maximum number of heads that may precede the other blocks. */
const maxHeads = 1024
/**
 * Maximum number of links that point to a block that has not been sent yet. Parents are normally sent first, so such
 * links occur only if a writer gave a block the wrong priority.
 */
const maxOpenLinks = 64

export type OnHeads = (heads: readonly CID[]) => Promise<void>

/** Merges the blocks of one stream into the map, in batches. While one batch is merged, the next one is collected. */
export class BulkReceiver {
  readonly #map: BlockMerger
  readonly #groupBlocks: number
  readonly #onHeads: OnHeads | undefined
  readonly #blocksBefore: number
  /** IDs of the blocks that the stream must deliver: those that the sender's heads link to and that this peer lacks. */
  readonly #promised: string[] = []
  /** Blocks that nothing links to yet, by id. */
  readonly #unlinked = new Map<string, DeltaBlock>()
  #unlinkedBytes = 0
  #heads = 0
  #headLinks = 0
  #openLinks = 0
  #plan: number | undefined
  #received = 0
  #height = 0
  #group: DeltaBlock[] = []
  #bytes = 0
  #merging: Promise<void> = Promise.resolve()

  /** `onHeads` is called before the sender's heads are merged. */
  constructor (map: BlockMerger, groupBlocks: number, onHeads?: OnHeads) {
    this.#onHeads = onHeads
    this.#map = map
    this.#groupBlocks = groupBlocks
    this.#blocksBefore = map.blocks
  }

  /** Number of blocks that the sender has announced and that are not merged yet. */
  get expected (): number {
    return Math.max(0, (this.#plan ?? 0) - (this.#map.blocks - this.#blocksBefore))
  }

  async take (response: Exclude<SyncResponse, { readonly kind: 'end' | 'refusal' }>): Promise<void> {
    if (response.kind === 'plan') {
      if (this.#plan !== undefined) throw new DecodeError('the block count was announced twice')
      if (response.blocks > maxPlan) throw new DecodeError(`too many blocks announced: ${response.blocks}`)
      this.#plan = response.blocks
      await this.#map.expectMany(response.blocks)
      return
    }
    if (this.#plan === undefined) throw new DecodeError('received blocks before their count was announced')
    const blocks = response.blocks.map(readBlock)
    if (response.kind === 'heads') await this.#takeHeads(blocks)
    else for (const block of blocks) await this.#takeBlock(block, this.#plan)
  }

  /**
   * Merges the sender's heads before any other block, so that local writes can build on them immediately. The merge
   * also stores which of their ancestors are missing, so that a restart does not lose track of them.
   */
  async #takeHeads (blocks: readonly DeltaBlock[]): Promise<void> {
    if (this.#received > 0) throw new DecodeError('received CRDT heads after other blocks')
    this.#heads += blocks.length
    this.#headLinks += blocks.reduce((sum, { links }) => sum + links.length, 0)
    if (this.#heads > maxHeads || this.#headLinks > maxLinks) throw new DecodeError('too many heads')
    await this.#onHeads?.(blocks.map(({ cid }) => cid))
    await this.#map.merge(blocks)
    // Require the stream to deliver the missing blocks that these heads link to. Other missing blocks are not required,
    // because the sender may not have them.
    this.#promised.push(
      ...blocks.flatMap(({ links }) => links.map(multihashKey)).filter((id) => this.#map.wanted.has(id))
    )
  }

  async #takeBlock (block: DeltaBlock, plan: number): Promise<void> {
    if (block.delta.priority < this.#height) throw new DecodeError('blocks out of order')
    if (++this.#received > plan + maxUnplanned) throw new DecodeError('received more blocks than announced')
    this.#height = block.delta.priority
    for (const link of block.links) this.#accept(multihashKey(link))
    this.#unlinked.set(block.id, block)
    this.#unlinkedBytes += block.bytes.length
    if (this.#unlinked.size > maxUnlinked || this.#unlinkedBytes > maxUnlinkedBytes) {
      throw new DecodeError('too many blocks are unreachable from any head')
    }
    if (this.#group.length >= this.#groupBlocks || this.#bytes >= maxGroupBytes) await this.#merge()
  }

  /**
   * Queues a held-back block for merging. Called when a later block links to it, which shows that it belongs to the
   * DAG. All of its ancestors are already in this batch or an earlier one.
   */
  #accept (id: string): void {
    const block = this.#unlinked.get(id)
    if (block === undefined) return
    this.#unlinked.delete(id)
    this.#unlinkedBytes -= block.bytes.length
    this.#map.prepare(block)
    this.#group.push(block)
    this.#bytes += block.bytes.length
  }

  async #merge (): Promise<void> {
    const group = this.#group
    this.#group = []
    this.#bytes = 0
    await this.#merging
    this.#openLinks += await this.#map.openLinks(group)
    if (this.#openLinks > maxOpenLinks) throw new DecodeError('too many blocks link to missing ancestors')
    this.#merging = this.#map.merge(group, 'oldest-first')
    // Prevent an unhandled rejection if the merge fails before it is awaited with the next batch.
    this.#merging.catch(() => {})
  }

  /** Merges the queued blocks after the stream ended early. Drops them if the sender violated the protocol. */
  async settle (error: unknown): Promise<void> {
    const isValid = !(error instanceof Error && error.name === 'DecodeError')
    try {
      if (isValid && this.#group.length > 0) await this.#merge()
      await this.#merging
    } catch (failed) {
      if (failed !== error) throw failed
    }
  }

  /** Merges the blocks that are still held back when the stream ends. Resolves with the number of blocks received. */
  async end (): Promise<number> {
    if (this.#plan === undefined) throw new DecodeError('the stream ended before the block count was announced')
    if (this.#unlinked.size > this.#heads + maxUnlinkedAtEnd) {
      throw new DecodeError('too many blocks are unreachable from any head')
    }
    for (const id of this.#unlinked.keys()) this.#accept(id)
    await this.#merge()
    await this.#merging
    if (this.#promised.some((id) => this.#map.wanted.has(id))) {
      throw new DecodeError('some ancestors of the CRDT heads were not sent')
    }
    return this.#received
  }
}
