/**
 * Frees space when a tab's storage is full by evicting replicas of other peers' pins. A replica is evicted only if
 * another peer has the content. A failed IndexedDB write triggers eviction. Nothing is evicted until the peer has been
 * created and `begin` is called.
 */
import type { CID } from 'multiformats/cid'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { systemClock } from '../../src/base/component.ts'
import { evictUnpinned } from '../../src/content/ipfs/embedded/evict.ts'
import { UnreadablePinError } from '../../src/model/blocks/errors.ts'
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
  readonly #tasks = new TaskGroup()

  begin (components: EvictorComponents): void {
    this.#components = components
  }

  /**
   * Tries to free space for a block that did not fit, and returns true if the write should be retried. Does nothing
   * unless content is being added in this browser.
   */
  async evictForBlock (isFirst: boolean): Promise<boolean> {
    if (this.#components?.connector.isAdding !== true) return false
    if (await this.evict()) return true
    // Nothing was evicted, so retry only once. Wait a second first, because the store assumes that it is still full for
    // one second after a rejected write.
    if (isFirst) await systemClock.sleep(1000)
    return isFirst
  }

  /** Evicts some replicas. Returns true if space may now be available. */
  async evict (): Promise<boolean> {
    if (this.#components === undefined) return false
    return await this.#tasks.singleFlight('evict', this.#evictBatch.bind(this, this.#components))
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
      // If a pin cannot be read, report that no blocks were removed. The error needs no further handling, because the
      // connector has logged it and the pin's status shows it.
      if (error instanceof UnreadablePinError) return 0
      throw error
    })
    if (removed > 0) this.#freed.record()
    return removed > 0
  }
}
