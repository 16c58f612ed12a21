/** The IPFS connector of a tab. Tracks locally added content, which has priority over replicas of other peers' pins. */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../src/collections/bounded-map.ts'
import type { AbortOptions } from '../../src/component.ts'
import { blockKey } from '../../src/ipfs/block.ts'
import type { HeliaComponents } from '../../src/ipfs/embedded/helia.ts'
import { HeliaConnector } from '../../src/ipfs/embedded/helia.ts'
import type { Block, PinProgressOptions } from '../../src/ipfs/ipfs.ts'
import type { Pin } from '../../src/pin/pin.ts'
import type { Store } from '../../src/store/store.ts'

/** Key prefix for pins whose content was added in this browser. */
const ownPrefix = 'web/own/'
/**
 * Number of recently added blocks to remember, so that `pin` can tell whether content was added in this browser. Recent
 * blocks are enough, because the root block is added last and is pinned soon afterwards.
 */
const maxRecent = 10_000

export class TabConnector extends HeliaConnector {
  readonly #store: Store
  readonly #recent = new LruMap<string, true>(maxRecent)
  /** Number of uploads in progress. */
  #adding = 0

  constructor (components: HeliaComponents) {
    super(components)
    this.#store = components.store
  }

  override async *blockPutStream (blocks: AsyncIterable<Block>, options?: AbortOptions): AsyncGenerator<CID> {
    this.#adding++
    try {
      for await (const cid of super.blockPutStream(blocks, options)) {
        this.#recent.set(blockKey(cid), true)
        yield cid
      }
    } finally {
      this.#adding--
    }
  }

  override async pin (pin: Pin, options?: PinProgressOptions): Promise<void> {
    if (this.#recent.has(blockKey(pin.cid))) {
      await this.#store.batch([{ type: 'put', key: ownPrefix + pin.cid.toString(), value: new Uint8Array(0) }])
    }
    await super.pin(pin, options)
  }

  override async unpin (cid: CID): Promise<void> {
    await super.unpin(cid)
    if (await this.isOwn(cid)) await this.#store.batch([{ type: 'del', key: ownPrefix + cid.toString() }])
  }

  /** True while an upload is in progress. */
  get isAdding (): boolean {
    return this.#adding > 0
  }

  /** Returns true if the pin's content was added in this browser. */
  async isOwn (cid: CID): Promise<boolean> {
    return await this.#store.has(ownPrefix + cid.toString())
  }
}
