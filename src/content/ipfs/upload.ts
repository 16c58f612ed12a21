/** Tracks the blocks uploaded by one add operation, using constant memory. */
import * as dagCbor from '@ipld/dag-cbor'
import type { CID } from 'multiformats/cid'
import { hasPbLinks, linksOf } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'

const maxSample = 256

export class Upload {
  /** The ID of the peer that sends the blocks. */
  readonly sender: string
  /** The number of blocks received. */
  blocks = 0
  /** Whether a forced garbage collection started during the upload. */
  isCollected = false
  #sample: Array<{ readonly cid: CID, readonly index: number }> = []
  #stride = 1
  #lastBatchStart = 0
  #leadingNode: CID | undefined
  #firstCborNode: CID | undefined
  #tail: readonly Block[] = []

  constructor (sender: string) {
    this.sender = sender
  }

  add (batch: readonly Block[]): void {
    this.#lastBatchStart = this.blocks
    for (const block of batch) {
      const { cid } = block
      const index = this.blocks++
      if (index === 0 && hasPbLinks(block)) this.#leadingNode = cid
      if (cid.code === dagCbor.code) this.#firstCborNode ??= cid
      if (index % this.#stride === 0 && this.#sample.push({ cid, index }) > maxSample) {
        this.#stride *= 2
        this.#sample = this.#sample.filter((entry) => entry.index % this.#stride === 0)
      }
    }
    this.#tail = [...this.#tail, ...batch.slice(-2)].slice(-2)
  }

  /**
   * Returns a sample of the uploaded CIDs, taken at regular intervals. Blocks of the most recent batch are left out.
   */
  get sample (): readonly CID[] {
    return this.#sample.filter(({ index }) => index < this.#lastBatchStart).map(({ cid }) => cid)
  }

  /**
   * Returns the CIDs that may be the root of the upload, since the protocol does not identify the root. In most CAR
   * files, the root is the first block. In a shard, it is the first DAG-CBOR block. Otherwise it is the last block, or
   * the one before it, because the Go implementation follows a single file with a directory that it does not pin. Call
   * this method only once, at the end of the upload, because it discards the remembered blocks.
   */
  roots (): readonly string[] {
    const [last, previous] = this.#tail.toReversed()
    const wrapped = last !== undefined && previous !== undefined && linksTo(last, previous.cid) ? previous : undefined
    this.#tail = []
    this.#sample = []
    return [this.#leadingNode, this.#firstCborNode, wrapped?.cid, last?.cid].flatMap((cid) => cid?.toString() ?? [])
  }
}

function linksTo (block: Block, target: CID): boolean {
  try {
    return hasPbLinks(block) && linksOf(block.cid, block.bytes).some((link) => link.equals(target))
  } catch {
    return false
  }
}
