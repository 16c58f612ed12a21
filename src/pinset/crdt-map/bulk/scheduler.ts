/**
 * Runs at most one bulk sync at a time, and monitors its speed. While a bulk sync is fast, block-by-block fetching is
 * paused for all blocks except heads.
 */
import type { PeerId } from '@libp2p/interface'
import { pauseFor, withAnySignal } from '../../../base/async/signals.ts'
import type { Clock, Logger } from '../../../base/component.ts'
import type { BulkSync } from './bulk-sync.ts'

/**
 * A bulk sync counts as slow if it delivers fewer than `bytes` bytes in `time` ms. Blocks are then fetched individually
 * in parallel with it.
 */
const minRate = { bytes: 256 * 1024, time: 3_000 }

interface Components {
  readonly bulk: BulkSync
  readonly clock: Clock
  readonly logger: Logger
}

export class BulkSyncScheduler {
  readonly #components: Components
  #state: 'idle' | 'quick' | 'slow' = 'idle'
  #runs = 0

  constructor (components: Components) {
    this.#components = components
  }

  get isRunning (): boolean {
    return this.#state !== 'idle'
  }
  /** True if bulk sync is so fast that fetching blocks individually would be wasted. */
  get isQuick (): boolean {
    return this.#state === 'quick'
  }
  /** Number of bulk syncs started. */
  get runs (): number {
    return this.#runs
  }

  /** Returns true if no sync is running and there is a peer to sync from. */
  mayRun (first: readonly PeerId[]): boolean {
    return this.#state === 'idle' && this.#components.bulk.candidates(first).length > 0
  }

  /**
   * Runs a bulk sync, preferring the peers listed in `first`. Calls `onChange` when the stream becomes slow or fast,
   * and when the sync ends.
   */
  async run (first: readonly PeerId[], onChange: () => void, signal: AbortSignal): Promise<void> {
    const done = new AbortController()
    this.#state = 'quick'
    this.#runs++
    const watching = withAnySignal([done.signal, signal], async (either) => {
      await this.#watch(onChange, either)
    })
    try {
      await this.#components.bulk.run(first)
    } finally {
      this.#state = 'idle'
      done.abort(new Error('done'))
      await watching
      onChange()
    }
  }

  /** Monitors the transfer rate, and switches to another peer if the stream stays slow. */
  async #watch (onChange: () => void, signal: AbortSignal): Promise<void> {
    const { bulk, clock, logger } = this.#components
    while (true) {
      const before = bulk.received
      await pauseFor(clock, minRate.time, signal)
      if (signal.aborted) return
      const isSlow = bulk.received - before < minRate.bytes
      if (isSlow && this.#state === 'slow') bulk.skip()
      if (isSlow === (this.#state === 'slow')) continue
      this.#state = isSlow ? 'slow' : 'quick'
      if (isSlow) logger.debug('bulk sync is slow, also fetching blocks individually')
      onChange()
    }
  }
}
