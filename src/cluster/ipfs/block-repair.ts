/** Replaces corrupt blocks in batches, because each replacement makes kubo scan its whole repository. */
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import type { Block } from '../../model/blocks/connector.ts'

/** Maximum size, in bytes, of the replacement blocks held in memory before they are written. */
const maxBatch = 256 * 1024 * 1024

export class BlockRepair {
  readonly #connector: Pick<PeerConnector, 'replaceBlocks'>
  readonly #signal: AbortSignal
  readonly #failures = new Map<string, string>()
  #batch: Block[] = []
  #bytes = 0
  #replacing = Promise.resolve()

  constructor (connector: Pick<PeerConnector, 'replaceBlocks'>, signal: AbortSignal) {
    this.#connector = connector
    this.#signal = signal
  }

  /** Queues a valid block that will replace the corrupt block with the same CID. */
  async add (block: Block): Promise<void> {
    this.#batch.push(block)
    this.#bytes += block.bytes.length
    await (this.#bytes < maxBatch ? this.#replacing : this.flush())
  }

  /** Replaces the queued blocks. Never rejects; call `failure()` to get the errors. */
  async flush (): Promise<void> {
    const batch = this.#batch
    this.#batch = []
    this.#bytes = 0
    await (this.#replacing = this.#replacing.then(async () => {
      if (batch.length === 0) return
      await this.#connector.replaceBlocks(batch, { signal: this.#signal })
    }).catch((error: unknown) => {
      for (const { cid } of batch) this.#failures.set(cid.toString(), errorText(error))
    }))
  }

  /**
   * Finds the first of `cids` whose block could not be replaced, and returns its error message. Returns undefined if no
   * replacement failed.
   */
  failure (cids: readonly CID[]): string | undefined {
    return cids.map((cid) => this.#failures.get(cid.toString())).find((reason) => reason !== undefined)
  }
}
