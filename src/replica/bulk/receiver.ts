/**
 * Merges what one member sends in bulk, in large groups as it arrives. Blocks come from the bottom up, so only the end
 * of the stream can prove that a head leads to them. So a block waits until another one links to it, or until the end.
 */
import type { DeltaBlock } from '../../crdt/block.ts'
import { readBlock } from '../../crdt/block.ts'
import { maxLinks } from '../../crdt/limits.ts'
import { multihashKey } from '../../crdt/names.ts'
import { DecodeError } from '../../errors.ts'
import type { BlockMerger } from '../store/stored-replica.ts'
import type { SyncAnswer } from './frames.ts'

/** Bytes of blocks after which a group is merged. */
const maxGroupBytes = 4 * 1024 * 1024
/**
 * Most blocks of a stream to which no later one links yet. Honest streams have one for each writer that wrote at the
 * same time as others.
 */
const maxLoose = 512
const maxLooseBytes = 16 * 1024 * 1024
/**
 * The same at the end of the stream, in addition to the heads that came first. These are blocks that the member
 * received meanwhile.
 */
const maxLooseEnds = 64
/** Blocks beyond the plan: those that came to the member meanwhile. */
const maxUnplanned = 4096
const maxPlan = 20_000_000
/** Heads that may come before everything else. */
const maxHeads = 1024
/** Most links to blocks that did not come before. They occur when an author gave a block a wrong priority. */
const maxOpenLinks = 64

/** Blocks of one stream on their way into the replica. While one group is merged, the next one fills. */
export class Incoming {
  readonly #replica: BlockMerger
  readonly #groupBlocks: number
  readonly #blocksBefore: number
  /** Blocks below the heads that came first. */
  readonly #promised: string[] = []
  /** Blocks that nothing links to yet, by id. */
  readonly #loose = new Map<string, DeltaBlock>()
  #looseBytes = 0
  #heads = 0
  #headLinks = 0
  #openLinks = 0
  #plan: number | undefined
  #received = 0
  #height = 0
  #group: DeltaBlock[] = []
  #bytes = 0
  #merging: Promise<void> = Promise.resolve()

  constructor (replica: BlockMerger, groupBlocks: number) {
    this.#replica = replica
    this.#groupBlocks = groupBlocks
    this.#blocksBefore = replica.blocks
  }

  /** Blocks of the plan that are not merged yet. */
  get expected (): number {
    return Math.max(0, (this.#plan ?? 0) - (this.#replica.blocks - this.#blocksBefore))
  }

  async take (answer: Exclude<SyncAnswer, { readonly kind: 'end' | 'refusal' }>): Promise<void> {
    if (answer.kind === 'plan') {
      if (this.#plan !== undefined) throw new DecodeError('a second plan')
      if (answer.blocks > maxPlan) throw new DecodeError(`a plan of ${answer.blocks} blocks`)
      this.#plan = answer.blocks
      await this.#replica.expectMany(answer.blocks)
      return
    }
    if (this.#plan === undefined) throw new DecodeError('blocks without a plan')
    const blocks = answer.blocks.map(readBlock)
    if (answer.kind === 'heads') await this.#takeHeads(blocks)
    else for (const block of blocks) await this.#takeBlock(block, this.#plan)
  }

  /**
   * Merges the heads first. So own writes build on them from the start, and after a restart it is known that blocks are
   * missing.
   */
  async #takeHeads (blocks: readonly DeltaBlock[]): Promise<void> {
    if (this.#received > 0) throw new DecodeError('heads after blocks')
    this.#heads += blocks.length
    this.#headLinks += blocks.reduce((sum, { links }) => sum + links.length, 0)
    if (this.#heads > maxHeads || this.#headLinks > maxLinks) throw new DecodeError('too many heads')
    await this.#replica.merge(blocks)
    // Other blocks may be wanted because of heads that this member does not have.
    this.#promised.push(
      ...blocks.flatMap(({ links }) => links.map(multihashKey)).filter((id) => this.#replica.wanted.has(id))
    )
  }

  async #takeBlock (block: DeltaBlock, plan: number): Promise<void> {
    if (block.delta.priority < this.#height) throw new DecodeError('blocks out of order')
    if (++this.#received > plan + maxUnplanned) throw new DecodeError('more blocks than planned')
    this.#height = block.delta.priority
    for (const link of block.links) this.#tie(multihashKey(link))
    this.#loose.set(block.id, block)
    this.#looseBytes += block.bytes.length
    if (this.#loose.size > maxLoose || this.#looseBytes > maxLooseBytes) {
      throw new DecodeError('blocks that belong to no head')
    }
    if (this.#group.length >= this.#groupBlocks || this.#bytes >= maxGroupBytes) await this.#merge()
  }

  /**
   * Called when a block links to this one. It then belongs to the DAG, and all blocks below it are in this group or an
   * earlier one.
   */
  #tie (id: string): void {
    const block = this.#loose.get(id)
    if (block === undefined) return
    this.#loose.delete(id)
    this.#looseBytes -= block.bytes.length
    this.#replica.prepare(block)
    this.#group.push(block)
    this.#bytes += block.bytes.length
  }

  async #merge (): Promise<void> {
    const group = this.#group
    this.#group = []
    this.#bytes = 0
    await this.#merging
    this.#openLinks += await this.#replica.openLinks(group)
    if (this.#openLinks > maxOpenLinks) throw new DecodeError('blocks without what is below them')
    this.#merging = this.#replica.merge(group)
    // It is awaited with the next group. Without this handler, a failure before that would be an unhandled rejection.
    this.#merging.catch(() => {})
  }

  /** After a stream that ended too early, merges what came before. Drops it if the member broke the rules. */
  async settle (error: unknown): Promise<void> {
    const honest = !(error instanceof Error && error.name === 'DecodeError')
    try {
      if (honest && this.#group.length > 0) await this.#merge()
      await this.#merging
    } catch (failed) {
      if (failed !== error) throw failed
    }
  }

  /** Merges the rest. Resolves with the number of blocks received. */
  async end (): Promise<number> {
    if (this.#plan === undefined) throw new DecodeError('an end without a plan')
    if (this.#loose.size > this.#heads + maxLooseEnds) throw new DecodeError('blocks that belong to no head')
    for (const id of this.#loose.keys()) this.#tie(id)
    await this.#merge()
    await this.#merging
    if (this.#promised.some((id) => this.#replica.wanted.has(id))) {
      throw new DecodeError('heads without what is below them')
    }
    return this.#received
  }
}
