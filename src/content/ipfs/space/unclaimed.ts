/**
 * Protects unclaimed blocks from garbage collection, and lists their roots. A disk can be newer than the pin database,
 * for example after the database was restored from a backup. The blocks on such a disk that no pin uses are unclaimed:
 * they may be the only copy of a newer file. See docs/reference/recovery.md.
 */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { prefixRange, type Store, type StoreOperation } from '../../../base/store/store.ts'
import { cidOfKey, isBlockKey } from '../../../model/blocks/block-key.ts'
import { blockKey, inlineBlock, linksOf, versionsOf } from '../../../model/blocks/block.ts'
import type { UnclaimedRoot } from '../../../model/pin/editing.ts'
import { unixFsNode } from '../dag/unixfs-node.ts'
import { type BlockStorage, linksOnly, storedSize } from '../embedded/block-storage.ts'
import type { Sweep } from '../embedded/gc-guard.ts'
import type { Root } from '../embedded/gc/gc-components.ts'
import { visitStored } from '../embedded/gc/visit-stored.ts'
import { unclaimedPrefix } from './unclaimed-records.ts'

interface Unclaimed {
  readonly key: string
  /** The detected codec of a block with links, or `raw` for one without links. Undefined until the block is read. */
  readonly codec: number | undefined
}

const codecsWithLinks = [dagPb.code, dagCbor.code, 0x0129]
const withCodec = (key: string, codec: number): CID => CID.createV1(codec, cidOfKey(key).multihash)
const deletion = (key: string): StoreOperation => ({ type: 'del', key: unclaimedPrefix + key })

function orElse<T> (decode: () => T, otherwise: T): T {
  try {
    return decode()
  } catch {
    return otherwise
  }
}

export class UnclaimedBlocks {
  /** The total size of the unclaimed blocks, as of the last call of `keep`. */
  bytes = 0
  /** False if the last call of `exist` found no unclaimed blocks. */
  mayExist = true
  /** The number of garbage collection passes that have updated the unclaimed set by calling `keep`. */
  passes = 0
  readonly #store: Store
  readonly #storage: BlockStorage

  constructor (store: Store, storage: BlockStorage) {
    this.#store = store
    this.#storage = storage
  }

  async has (cid: CID): Promise<boolean> {
    return await this.#store.get(unclaimedPrefix + blockKey(cid)) !== undefined
  }

  async exist (): Promise<boolean> {
    let count = 0
    for await (const keys of this.#store.keys({ ...prefixRange(unclaimedPrefix), limit: 1 })) count += keys.length
    if (count === 0) this.bytes = 0
    return this.mayExist = count > 0
  }

  /**
   * Removes the `claimed` blocks from the unclaimed set. Protects the remaining unclaimed blocks, and the blocks to
   * which they link, from the sweep.
   */
  async keep (sweep: Sweep, claimed: FingerprintSet, options: AbortOptions): Promise<void> {
    let bytes = 0
    for await (const chunk of this.#all(options)) {
      const left = chunk.filter(({ key }) => !claimed.has(key))
      // Ignore a failure on a full disk. A record that is left behind only keeps its block from being deleted.
      await this.#store.batch(chunk.flatMap(({ key }) => claimed.has(key) ? deletion(key) : [])).catch(() => {})
      for (const { key } of left) bytes += await storedSize(this.#storage, cidOfKey(key))
    }
    this.bytes = bytes
    this.passes++
    // Also keep the blocks to which unclaimed blocks link. A block that an unclaimed file shares with a pin leaves the
    // unclaimed set, but the file still needs it after that pin is removed.
    for await (const chunk of this.#all(options)) {
      for (const block of chunk.filter(({ key }) => !claimed.has(key))) {
        sweep.keep(block.key)
        for (const cid of await this.#linksOf(block, options)) {
          if (await this.has(cid)) continue
          await visitStored(
            linksOnly(this.#storage),
            { cid, maxDepth: -1 },
            (each) => sweep.keep(blockKey(each)),
            options
          )
        }
      }
    }
  }

  /** Removes the stored blocks of a DAG from the unclaimed set. */
  async claim (root: Root, options: AbortOptions): Promise<void> {
    const keys: string[] = []
    await visitStored(linksOnly(this.#storage), root, (cid) => keys.push(blockKey(cid)), options)
    while (keys.length > 0) await this.#store.batch(keys.splice(0, 10_000).map(deletion))
  }

  /** Empties the unclaimed set, so that the next collection deletes those of its blocks that no pin needs. */
  async release (options: AbortOptions): Promise<void> {
    for await (const keys of this.#store.keys({ ...prefixRange(unclaimedPrefix), signal: options.signal })) {
      await this.#store.batch(keys.map((key) => ({ type: 'del', key })))
    }
    this.bytes = 0
  }

  /** Yields the roots of the unclaimed content: the unclaimed blocks to which no other unclaimed block links. */
  async *roots (options: AbortOptions): AsyncGenerator<UnclaimedRoot> {
    const linked = new FingerprintSet()
    for await (const chunk of this.#all(options)) {
      for (const block of chunk) for (const cid of await this.#linksOf(block, options)) linked.add(blockKey(cid))
    }
    for await (const chunk of this.#all(options)) {
      for (const block of chunk) {
        const cid = linked.has(block.key) ? undefined : await this.#cidOf(block)
        if (cid !== undefined) yield await this.#describe(cid, options)
      }
    }
  }

  /**
   * Infers the CID of a block, because the store knows only multihashes. A DAG-PB block gets a CIDv0 if all of its
   * links are CIDv0, because `add` creates such blocks by default.
   */
  async #cidOf ({ key, codec = raw.code }: Unclaimed): Promise<CID | undefined> {
    const [cid, asPb] = [withCodec(key, codec), withCodec(key, dagPb.code)]
    const bytes = await this.#storage.get(cid)
    if (bytes === undefined) return await this.#storage.peekDamaged?.(cid) && cid
    const isPb = codec === dagPb.code
      || (codec === raw.code && orElse(() => unixFsNode(asPb, bytes).kind, 'raw') !== 'raw')
    if (!isPb) return cid
    return linksOf(asPb, bytes).every(({ version }) => version === 0) ? versionsOf(asPb).at(-1) : asPb
  }

  async #describe (cid: CID, options: AbortOptions): Promise<UnclaimedRoot> {
    const root = { cid, size: 0, isComplete: true }
    await visitStored(linksOnly(this.#storage), { cid, maxDepth: -1 }, async (block) => {
      const [size, isStored] = [await storedSize(this.#storage, block), await this.#storage.has(block)]
      root.size += size
      root.isComplete &&= isStored || inlineBlock(block) !== undefined
    }, options)
    return root
  }

  /** Returns the links of a block. Records the detected codec, so that a block without links is read only once. */
  async #linksOf ({ key, codec }: Unclaimed, { signal }: AbortOptions): Promise<readonly CID[]> {
    signal?.throwIfAborted()
    if (codec === raw.code) return []
    const bytes = await linksOnly(this.#storage).get(withCodec(key, dagPb.code))
    if (bytes === undefined) return []
    let found = { codec: raw.code as number, links: [] as readonly CID[] }
    for (const candidate of codec === undefined ? codecsWithLinks : [codec]) {
      const links = orElse(() => linksOf(withCodec(key, candidate), bytes), [])
      // Treat the block as DAG-CBOR or DAG-JSON only if a block that it links to is stored. Otherwise it may be a plain
      // file that mentions a CID.
      if (links.length === 0 || (candidate !== dagPb.code && !await this.#hasAny(links))) continue
      found = { codec: candidate, links }
      break
    }
    if (codec === undefined && await this.has(cidOfKey(key))) {
      const value = new TextEncoder().encode(String(found.codec))
      await this.#store.batch([{ type: 'put', key: unclaimedPrefix + key, value }]).catch(() => {})
    }
    return found.links
  }

  async #hasAny (cids: readonly CID[]): Promise<boolean> {
    for (const cid of cids) if (await this.#storage.has(cid)) return true
    return false
  }

  async *#all ({ signal }: AbortOptions): AsyncGenerator<readonly Unclaimed[]> {
    for await (const chunk of this.#store.entries({ ...prefixRange(unclaimedPrefix), signal })) {
      yield chunk.flatMap(([name, value]) => {
        const [key, codec] = [name.slice(unclaimedPrefix.length), Number(new TextDecoder().decode(value))]
        return isBlockKey(key) ? { key, codec: [raw.code, ...codecsWithLinks].includes(codec) ? codec : undefined } : []
      })
    }
  }
}
