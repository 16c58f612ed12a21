/**
 * A stored index from blocks to the pins that contain them. An entry only states that a block is part of a DAG, which
 * never changes. So an outdated entry is harmless: the caller checks whether the pin is still public.
 */
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { Store, StoreOperation } from '../../base/store/store.ts'
import { prefixRange } from '../../base/store/store.ts'
import { walkDag } from '../../content/ipfs/dag/dag-walk.ts'
import { blockKey, inlineBlock, mayHaveLinks } from '../../model/blocks/block.ts'
import type { Block, IpfsConnector } from '../../model/blocks/connector.ts'
import { BlockNotFoundError } from '../../model/blocks/errors.ts'
import type { Pin } from '../../model/pin/pin.ts'

/** `<prefix><multihash>/<codec>/<CID of the pin>`, with an empty value. */
const blockPrefix = '/public/block/'
/**
 * `<prefix><CID of the pin>`, written after the entries of the pin's blocks. The value is the depth to which the pin
 * was indexed, or empty if only some of its blocks are indexed.
 */
const pinPrefix = '/public/pin/'

const empty = new Uint8Array()
const batchSize = 1000
const lastPart = (key: string): string => key.slice(key.lastIndexOf('/') + 1)
const keyOf = (cid: CID, pin: CID): string => `${blockPrefix}${blockKey(cid)}/${cid.code}/${pin}`
const insertion = (key: string): StoreOperation => ({ type: 'put', key, value: empty })
const deletion = (key: string): StoreOperation => ({ type: 'del', key })

export interface IndexEntry {
  readonly pin: CID
  /** The codec with which the pin's DAG links to the block. */
  readonly codec: number
}

export class BlockIndex {
  readonly #store: Store
  readonly #connector: Pick<IpfsConnector, 'blockGetLocal'>

  constructor (store: Store, connector: Pick<IpfsConnector, 'blockGetLocal'>) {
    this.#store = store
    this.#connector = connector
  }

  /** Yields the entries of the block with this multihash. */
  async *entries (cid: CID, { signal }: AbortOptions): AsyncGenerator<IndexEntry> {
    for await (const keys of this.#store.keys({ ...prefixRange(`${blockPrefix}${blockKey(cid)}/`), signal })) {
      for (const key of keys) yield { pin: CID.parse(lastPart(key)), codec: Number(key.split('/').at(-2)) }
    }
  }

  /** Returns true if the pin has been indexed to its current depth. */
  async has ({ cid, maxDepth }: Pin): Promise<boolean> {
    return new TextDecoder().decode(await this.#store.get(`${pinPrefix}${cid}`)) === String(maxDepth)
  }

  /** Returns true if any blocks of the pin with this CID are indexed. */
  async mentions (pin: CID): Promise<boolean> {
    return await this.#store.has(`${pinPrefix}${pin}`)
  }

  /** Indexes a pin. Reads only local blocks, and only those that may have links. */
  async add ({ cid: root, maxDepth }: Pin, { signal }: AbortOptions): Promise<void> {
    const operations: StoreOperation[] = []
    await walkDag(root, async (cid, options, followsLinks) => {
      const inline = inlineBlock(cid)
      if (inline !== undefined) return inline
      operations.push(insertion(keyOf(cid, root)))
      if (operations.length >= batchSize) await this.#store.batch(operations.splice(0))
      if (!followsLinks || !mayHaveLinks(cid)) return undefined
      const bytes = await this.#connector.blockGetLocal(cid, options)
      if (bytes === undefined) throw new BlockNotFoundError(cid)
      return bytes
    }, { maxDepth, concurrency: 4, ignoreBroken: true, signal })
    const value = new TextEncoder().encode(String(maxDepth))
    await this.#store.batch([...operations, { type: 'put', key: `${pinPrefix}${root}`, value }])
  }

  /** Indexes the blocks that `block` links to, as part of `pin`. */
  async addLinks (pin: CID, block: Block): Promise<void> {
    if (!mayHaveLinks(block.cid)) return
    const keys: string[] = []
    await walkDag(block.cid, async (cid) => {
      const bytes = cid.equals(block.cid) ? block.bytes : inlineBlock(cid)
      if (bytes === undefined) keys.push(keyOf(cid, pin))
      return bytes
    }, { maxDepth: -1, ignoreBroken: true })
    if ((await this.#store.hasMany(keys)).every(Boolean)) return
    await this.#store.batch([...keys, `${pinPrefix}${pin}`].map(insertion))
  }

  /** Removes the entries of all pins for which `keeps` returns false. Must not run at the same time as `add`. */
  async prune (keeps: (pin: CID) => Promise<boolean>, { signal }: AbortOptions): Promise<void> {
    for await (const keys of this.#store.keys({ ...prefixRange(pinPrefix), signal })) {
      const kept = await Promise.all(keys.map(async (key) => await keeps(CID.parse(lastPart(key)))))
      await this.#delete(keys, kept)
    }
    for await (const keys of this.#store.keys({ ...prefixRange(blockPrefix), signal })) {
      await this.#delete(keys, await this.#store.hasMany(keys.map((key) => pinPrefix + lastPart(key))))
    }
  }

  async #delete (keys: readonly string[], kept: readonly boolean[]): Promise<void> {
    const operations = keys.filter((_, at) => kept[at] === false).map(deletion)
    if (operations.length > 0) await this.#store.batch(operations)
  }
}
