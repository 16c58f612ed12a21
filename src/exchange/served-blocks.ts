/** Blocks of several sources that one exchange serves. Each replica of a peer adds its own. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../component.ts'
import type { LocalBlocks } from '../ipfs/block-exchange.ts'

export class ServedBlocks implements LocalBlocks {
  readonly #sources: LocalBlocks[] = []

  add (blocks: LocalBlocks): void {
    this.#sources.push(blocks)
  }

  /** The sources are asked one after the other. */
  async get (cid: CID, options?: AbortOptions): Promise<Uint8Array | undefined> {
    for (const source of this.#sources) {
      const block = await source.get(cid, options)
      if (block !== undefined) return block
    }
    return undefined
  }
}
