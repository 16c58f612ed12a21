/** An in-memory replica built only from the pure CRDT core. Every stored replica must reach the same state. */
import type { CID } from 'multiformats/cid'
import { type DeltaBlock, encodeBlock } from '../../../../src/pinset/crdt/block.ts'
import { DeltaDraft } from '../../../../src/pinset/crdt/draft.ts'
import { advanceHeads, type Heads, nextPriority, sortedHeads } from '../../../../src/pinset/crdt/heads.ts'
import { mergeBlocks, parentsFirst } from '../../../../src/pinset/crdt/merge.ts'
import { multihashKey } from '../../../../src/pinset/crdt/names.ts'
import { type KeyState, unknownKey } from '../../../../src/pinset/crdt/set.ts'

export const hex = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
export const unhex = (text: string): Uint8Array =>
  Uint8Array.from(text.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16))

export class Model {
  readonly keys = new Map<string, KeyState>()
  readonly blocks = new Map<string, DeltaBlock>()
  readonly #wanted = new Set<string>()
  heads: Heads = new Map()

  /** Commits puts ([key, value]) and deletes ([key]). Returns undefined if nothing changes. */
  commit (operations: ReadonlyArray<readonly [key: string, value?: Uint8Array]>): DeltaBlock | undefined {
    const draft = new DeltaDraft()
    for (const [key, value] of operations) {
      if (value === undefined) draft.delete(key, this.live(key))
      else draft.put(key, value)
    }
    if (draft.isEmpty) return undefined
    const block = encodeBlock(draft.delta(nextPriority(this.heads)), sortedHeads(this.heads).map(({ cid }) => cid))
    this.merge([block])
    return block
  }

  live (key: string): string[] {
    const { winner, others } = this.keys.get(key) ?? unknownKey
    return [...(winner === undefined ? [] : [winner]), ...others].map(({ id }) => id)
  }

  merge (blocks: readonly DeltaBlock[]): void {
    const fresh = blocks.filter(({ id }, index) =>
      !this.blocks.has(id) && blocks.findIndex((block) => block.id === id) === index
    )
    for (const [key, { after }] of mergeBlocks(this.keys, fresh, (id) => this.blocks.has(id))) this.keys.set(key, after)
    this.heads = advanceHeads(this.heads, fresh, multihashKey, (id) => this.#wanted.has(id))
    for (const block of fresh) this.blocks.set(block.id, block)
    for (const block of fresh) {
      this.#wanted.delete(block.id)
      for (const link of block.links) if (!this.blocks.has(multihashKey(link))) this.#wanted.add(multihashKey(link))
    }
  }

  /**
   * Handles an announced head as a real peer does: collects the missing ancestors and merges them. They are merged
   * either all together, parents first, or one at a time starting from the head.
   */
  receive (
    head: CID,
    all: ReadonlyMap<string, DeltaBlock>,
    order: 'parents first' | 'top down' = 'parents first'
  ): void {
    const walk: DeltaBlock[] = []
    const queue = [head]
    const queued = new Set<string>()
    for (let cid = queue.shift(); cid !== undefined; cid = queue.shift()) {
      const id = multihashKey(cid)
      const block = all.get(id)
      if (this.blocks.has(id) || queued.has(id) || block === undefined) continue
      queued.add(id)
      walk.push(block)
      queue.push(...block.links)
    }
    if (order === 'top down') { for (const block of walk) this.merge([block]) }
    else this.merge(parentsFirst(walk))
  }

  /** Returns the hex-encoded values by key. */
  state (): Record<string, string> {
    const entries = [...this.keys].flatMap(([key, { winner }]) =>
      winner === undefined ? [] : [[key, hex(winner.value)] as const]
    )
    return Object.fromEntries(entries.sort(([one], [other]) => one < other ? -1 : 1))
  }

  headCids (): string[] {
    return sortedHeads(this.heads).map(({ cid }) => cid.toString())
  }
}
