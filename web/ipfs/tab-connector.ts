/** The IPFS of a tab. It knows what was added here, which has priority over copies of what others pinned. */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../src/collections/bounded-map.ts'
import type { AbortOptions } from '../../src/component.ts'
import { blockKey } from '../../src/ipfs/block.ts'
import type { HeliaComponents } from '../../src/ipfs/embedded/helia.ts'
import { HeliaConnector } from '../../src/ipfs/embedded/helia.ts'
import type { Block, PinProgressOptions } from '../../src/ipfs/ipfs.ts'
import type { Pin } from '../../src/pin/pin.ts'
import type { Store } from '../../src/store/store.ts'

/** Pins whose content was added here. */
const ownPrefix = 'web/own/'
/** Keys of blocks that were added lately: a root comes last, and its pin soon after. */
const maxRecent = 10_000

export class TabConnector extends HeliaConnector {
  readonly #store: Store
  readonly #recent = new LruMap<string, true>(maxRecent)
  /** Uploads under way. */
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

  /** An upload is under way. */
  get isAdding (): boolean {
    return this.#adding > 0
  }

  /** Its content was added here. */
  async isOwn (cid: CID): Promise<boolean> {
    return await this.#store.has(ownPrefix + cid.toString())
  }
}
