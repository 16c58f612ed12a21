/** Hashes the blocks of many pins, and reads a block only once even if several of these pins have it. */
import type { CID } from 'multiformats/cid'
import { TaskGroup } from '../../base/async/task-group.ts'
import { FingerprintSet } from '../../base/collections/fingerprint-set.ts'
import { type BlockReader, type BlockResult, readHashed } from '../../content/ipfs/dag/check-dag.ts'
import { nodeOf } from '../../content/ipfs/dag/dag-walk.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import { isLeaf } from '../../model/blocks/block.ts'

type Connector = Pick<PeerConnector, 'blockGetLocal' | 'isBlockDamaged'>

export class SharedReader implements BlockReader {
  /** The number of bytes that have been read. */
  bytes = 0
  readonly #connector: Connector
  readonly #signal: AbortSignal
  readonly #reads = new TaskGroup()
  /**
   * The nodes whose whole DAG is intact. A bad block never enters this set, so it is reported for every pin that has it.
   * A false positive would leave a block unread, so each node has two independent fingerprints. The chance of one in a
   * store of 8 million blocks is then about 1 in 2,000.
   */
  readonly #intact = new FingerprintSet()

  constructor (connector: Connector, signal: AbortSignal) {
    this.#connector = connector
    this.#signal = signal
  }

  /** Records nodes whose whole DAG is intact. */
  add (nodes: readonly string[]): void {
    for (const node of nodes) for (const text of textsOf(node)) this.#intact.add(text)
  }

  async get (cid: CID): Promise<BlockResult | true> {
    const node = nodeOf(cid)
    if (textsOf(node).every((text) => this.#intact.has(text))) return true
    // Pins that are checked concurrently reach their shared blocks at about the same time.
    return await this.#reads.singleFlight(node, async () => {
      const bytes = await readHashed(this.#connector, cid, { signal: this.#signal })
      if (bytes === undefined && await this.#connector.isBlockDamaged(cid)) {
        return Object.assign(new Error(`block ${cid} is corrupt or unreadable`), { name: 'CorruptBlockError' })
      }
      if (!(bytes instanceof Uint8Array)) return bytes
      this.bytes += bytes.length
      if (isLeaf({ cid, bytes })) this.add([node])
      return bytes
    })
  }
}

const textsOf = (node: string): readonly string[] => [node, `#${node}`]
