/**
 * Combines several block sources, so that one block exchange can serve them all. Each CRDT replica on this peer adds
 * its own source.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { LocalBlocks } from '../../model/blocks/block-exchange.ts'

export class ServedBlocks implements LocalBlocks {
  readonly #sources: LocalBlocks[] = []

  add (blocks: LocalBlocks): void {
    this.#sources.push(blocks)
  }

  /** Returns the block from the first source that has it. */
  async get (cid: CID, options?: AbortOptions): Promise<Uint8Array | undefined> {
    for (const source of this.#sources) {
      const block = await source.get(cid, options)
      if (block !== undefined) return block
    }
    return undefined
  }
}
