/**
 * Stores the Merkle trees of this peer's pins. For each block, it stores the tree nodes that proofs for other blocks
 * need, which take less than 1 KiB. A proof therefore reads only one block, and losing a block affects only the proofs
 * of that block's pieces. Keys:
 *
 * - `/rewards/tree/<pin>`: the root, written last
 * - `/rewards/nodes/<pin>/e/<end>`: a block, by the index after its last piece
 * - `/rewards/nodes/<pin>/b/<block>`: the index of the block's first piece
 */
import * as dagCbor from '@ipld/dag-cbor'
import { toHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import { prefixRange, type Store } from '../../../base/store/store.ts'
import type { LocalBlocks } from '../../../model/blocks/block-exchange.ts'
import { inlineBlock, linksOf } from '../../../model/blocks/block.ts'
import { removeRange, sortable } from '../context.ts'
import { RewardsError } from '../errors.ts'
import type { PieceProof, Span, Tree } from './tree.ts'
import { halves, leafHash, nodeHash, pieceCount, pieceOf, siblingsOf } from './tree.ts'

const treePrefix = '/rewards/tree/'
const nodesOf = (pin: string): string => `/rewards/nodes/${pin}/`

type Node = readonly [...Span, hash: Uint8Array]

interface StoredBlock {
  readonly cid: CID
  readonly first: number
  /**
   * The Merkle tree nodes that are stored with this block. These are the roots of complete subtrees whose last piece is
   * in this block. A node is stored only if its parent also covers another block.
   */
  readonly nodes: readonly Node[]
}

/**
 * Adds the pieces of a block to the Merkle tree that is being built. `open` holds the subtrees that have no parent yet,
 * and is updated in place. Returns the nodes to store with the block.
 */
function grow (open: Node[], first: number, block: Uint8Array): readonly Node[] {
  const end = first + pieceCount(block)
  const kept: Node[] = []
  for (let index = first; index < end; index++) {
    for (let node: Node = [index, index + 1, leafHash(pieceOf(block, index - first))];;) {
      const [from, to, hash]: Node = node
      const width = to - from
      const parent: number = from - from % (2 * width)
      if (parent < first || parent + 2 * width > end) kept.push(node)
      if (parent === from) {
        open.push(node)
        break
      }
      node = [parent, to, nodeHash((open.pop() as Node)[2], hash)]
    }
  }
  return kept
}

export class TreeStore {
  readonly #store: Store
  readonly #blocks: LocalBlocks

  constructor (store: Store, blocks: LocalBlocks) {
    this.#store = store
    this.#blocks = blocks
  }

  async get (pin: string): Promise<Tree | undefined> {
    return await this.#read<Tree>(treePrefix + pin)
  }

  async *pins (): AsyncGenerator<string> {
    for await (const keys of this.#store.keys(prefixRange(treePrefix))) {
      yield* keys.map((key) => key.slice(treePrefix.length))
    }
  }

  async remove (pin: string): Promise<void> {
    await this.#store.batch([{ type: 'del', key: treePrefix + pin }])
    await removeRange(this.#store, prefixRange(nodesOf(pin)))
  }

  /** Builds a pin's tree by reading each of its blocks once, depth first. */
  async build (pin: string, options: AbortOptions = {}): Promise<Tree> {
    await this.remove(pin)
    const open: Node[] = []
    let [pieces, bytes] = [0, 0]
    for (const stack: CID[] = [CID.parse(pin)]; stack.length > 0;) {
      options.signal?.throwIfAborted()
      const cid = stack.pop() as CID
      if (await this.locate(pin, cid.toString()) !== undefined) continue
      const block = await this.#block(cid, options)
      const stored: StoredBlock = { cid, first: pieces, nodes: grow(open, pieces, block) }
      pieces += pieceCount(block)
      bytes += block.length
      await this.#store.batch([
        { type: 'put', key: `${nodesOf(pin)}e/${sortable(pieces)}`, value: dagCbor.encode(stored) },
        { type: 'put', key: `${nodesOf(pin)}b/${cid.toString()}`, value: dagCbor.encode(stored.first) }
      ])
      for (const child of linksOf(cid, block).toReversed()) stack.push(child)
    }
    const root = toHex(open.map(([, , hash]) => hash).reduceRight((right, left) => nodeHash(left, right)))
    await this.#store.batch([{ type: 'put', key: treePrefix + pin, value: dagCbor.encode({ root, pieces, bytes }) }], {
      sync: true
    })
    return { root, pieces, bytes }
  }

  async locate (pin: string, block: string): Promise<number | undefined> {
    return await this.#read<number>(`${nodesOf(pin)}b/${block}`)
  }

  async prove (pin: string, index: number, options: AbortOptions = {}): Promise<PieceProof> {
    const { pieces = 0 } = await this.get(pin) ?? {}
    const { cid, first } = await this.#blockWith(pin, index)
    const block = await this.#block(cid, options)
    const inBlock = (span: Span): Uint8Array => {
      if (span[1] - span[0] === 1) return leafHash(pieceOf(block, span[0] - first))
      const [left, right] = halves(span)
      return nodeHash(inBlock(left), inBlock(right))
    }
    const hashOf = async ([from, to]: Span): Promise<Uint8Array> => {
      if (from >= first && to <= first + pieceCount(block)) return inBlock([from, to])
      const [left, right] = halves([from, to])
      // Compute the hash of an incomplete subtree from its two halves, because only complete subtrees are stored.
      // Incomplete subtrees occur only on the right edge of the tree.
      if (to - from > 1 && right[1] - right[0] < left[1] - left[0]) {
        return nodeHash(...await Promise.all([hashOf(left), hashOf(right)]))
      }
      const node = (await this.#blockWith(pin, to - 1)).nodes.find((each) => each[0] === from && each[1] === to)
      if (node === undefined) throw new RewardsError('the audit tree of the pin is corrupt')
      return node[2]
    }
    return { piece: pieceOf(block, index - first), path: await Promise.all(siblingsOf(index, pieces).map(hashOf)) }
  }

  async #blockWith (pin: string, index: number): Promise<StoredBlock> {
    const { gte, lt } = prefixRange(`${nodesOf(pin)}e/`)
    for await (const [value] of this.#store.values({ gt: gte + sortable(index), lt, limit: 1 })) {
      if (value !== undefined) return dagCbor.decode(value)
    }
    throw new RewardsError(`the pin has no piece ${index} here`)
  }

  async #block (cid: CID, options: AbortOptions): Promise<Uint8Array> {
    const block = inlineBlock(cid) ?? await this.#blocks.get(cid, options)
    if (block === undefined) throw new RewardsError(`the peer does not have block ${cid.toString()}`)
    return block
  }

  async #read<T> (key: string): Promise<T | undefined> {
    const bytes = await this.#store.get(key)
    return bytes && dagCbor.decode<T>(bytes)
  }
}
