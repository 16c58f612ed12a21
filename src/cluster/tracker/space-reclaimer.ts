/**
 * Handles a block store that is full. It removes the blocks that failed pin attempts left behind, and delays further
 * attempts until space may be available.
 */
import { backoffTime } from '../../base/async/backoff.ts'
import { Mutex } from '../../base/async/mutex.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { Wakeable } from '../../base/async/wakeable-sleep.ts'
import type { Clock, Logger } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { evictUnpinned } from '../../content/ipfs/embedded/evict.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import { isStorageFull } from '../../model/blocks/errors.ts'

export interface SpaceReclaimerComponents {
  readonly connector: Pick<IpfsConnector, 'repoGc'>
  readonly clock: Clock
  readonly log: Logger
}

export class SpaceReclaimer {
  readonly #components: SpaceReclaimerComponents
  readonly #pause: number
  readonly #waiting: Wakeable
  /** CID strings of the pins that failed for lack of space. */
  readonly #lackedSpace = new Set<string>()
  readonly #mutex = new Mutex()
  readonly #tasks = new TaskGroup()
  /** Number of consecutive retry delays since a pin was last stored successfully. It determines the next delay. */
  #failures = 0
  #triedAgain = false
  /** True if something was unpinned and its blocks may not have been collected yet. */
  #isFreed = false

  /**
   * `pause` is the initial delay in ms before pins are retried. The delay doubles while no pin fits, up to 128 times
   * the initial value. It starts short because space may be available soon: the user may clean up the disk, and
   * browsers accept writes again half a minute after space is freed.
   */
  constructor (components: SpaceReclaimerComponents, pause = 60_000) {
    this.#components = components
    this.#pause = pause
    this.#waiting = new Wakeable(components.clock)
  }

  /** Resolves when space may be available. Never rejects. */
  async ready (): Promise<void> {
    await this.#tasks.idle()
  }

  /** Starts reclaiming space after a write failed because the store is full. */
  full (signal: AbortSignal): void {
    if (!signal.aborted) {
      void this.#tasks.singleFlight('reclaim', async () => await this.#reclaim(signal))
    }
  }

  /**
   * Runs `make`, which attempts to store the pin identified by `key`. Pins that previously failed for lack of space are
   * attempted one at a time, because together they would fill the store again before any of them completed.
   */
  async fit (key: string, make: () => Promise<void>): Promise<void> {
    try {
      await (this.#lackedSpace.has(key) ? this.#mutex.run(make) : make())
      this.#lackedSpace.delete(key)
    } catch (error) {
      if (isStorageFull(error)) this.#lackedSpace.add(key)
      throw error
    }
  }

  /** Resets the backoff after a pin was stored successfully. */
  fitted (): void {
    this.#failures = 0
    this.#triedAgain = false
  }

  /** Records an unpin, which may have freed space. */
  freed (key?: string): void {
    if (key !== undefined) this.#lackedSpace.delete(key)
    this.#isFreed = true
    this.#waiting.wake()
  }

  async #reclaim (signal: AbortSignal): Promise<void> {
    this.#isFreed = false
    const removed = await this.#collectGarbage(signal)
    // If garbage collection removed blocks, retry the pins immediately, but only once. Otherwise, wait until the
    // backoff delay has passed or something is unpinned.
    if (removed > 0 && !this.#triedAgain) this.#triedAgain = true
    else if (!this.#isFreed) {
      const pause = backoffTime(++this.#failures, this.#pause, 128 * this.#pause)
      this.#components.log.info('not enough free space to pin, retrying in %d s', pause / 1000)
      await this.#waiting.sleep(pause, signal)
    }
    if (this.#isFreed) await this.#collectGarbage(signal)
  }

  /** Collects garbage, and returns the number of removed blocks. Never rejects. */
  async #collectGarbage (signal: AbortSignal): Promise<number> {
    try {
      return await evictUnpinned(this.#components.connector, { signal })
    } catch (error) {
      if (!signal.aborted) this.#components.log.warn('failed to free space: %s', errorText(error))
      return 0
    }
  }
}
