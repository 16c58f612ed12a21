/**
 * Frees space when a tab's storage is full by evicting replicas of other peers' pins. A replica is evicted only if
 * another peer has the content. A failed IndexedDB write triggers eviction. Nothing is evicted until the peer has been
 * created and `begin` is called.
 */
import type { CID } from 'multiformats/cid'
import { systemClock } from '../../src/component.ts'
import { evictUnpinned } from '../../src/ipfs/embedded/evict.ts'
import { UnreadablePinError } from '../../src/ipfs/errors.ts'
import { FreedSpace } from '../store/reserve.ts'
import type { TabConnector } from './tab-connector.ts'

export interface EvictorComponents {
  readonly connector: TabConnector
  /** Returns true if another peer has the complete content. */
  readonly isElsewhere: (cid: CID) => Promise<boolean>
}

/** Number of replicas to evict before checking the free space again. */
const batchSize = 8

export class ReplicaEvictor {
  readonly #freed = new FreedSpace()
  #components: EvictorComponents | undefined
  #evicting: Promise<boolean> | undefined

  begin (components: EvictorComponents): void {
    this.#components = components
  }

  /** Frees space for a block that did not fit, but only during a local upload. Returns true to retry the write. */
  async evictForBlock (isFirst: boolean): Promise<boolean> {
    if (this.#components?.connector.isAdding !== true) return false
    if (await this.evict()) return true
    // Waits one second before the only retry. For that long after a rejected write, the storage is treated as full
    // without checking the browser's estimate.
    if (isFirst) await systemClock.sleep(1000)
    return isFirst
  }

  /** Evicts some replicas. Returns true if space may now be available. */
  async evict (): Promise<boolean> {
    if (this.#components === undefined) return false
    this.#evicting ??= this.#evictBatch(this.#components).finally(() => {
      this.#evicting = undefined
    })
    return await this.#evicting
  }

  async #evictBatch ({ connector, isElsewhere }: EvictorComponents): Promise<boolean> {
    if (await this.#freed.waitForRetry()) return true
    let count = 0
    for await (const { cid } of connector.pins()) {
      if (await connector.isOwn(cid) || !await isElsewhere(cid)) continue
      await connector.unpin(cid)
      if (++count === batchSize) break
    }
    const removed = await evictUnpinned(connector, {}).catch((error: unknown) => {
      // Frees nothing if a pin is unreadable. The connector has already logged that pin, and the pin's status shows the
      // error.
      if (error instanceof UnreadablePinError) return 0
      throw error
    })
    if (removed > 0) this.#freed.record()
    return removed > 0
  }
}
